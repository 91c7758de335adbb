package source

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Until bounds a source: it replays the input that another pipeline, the original, had read at a checkpoint. The source
// reports in each of its own checkpoints whether its splits have arrived.
//
// A held split does not time out. When it arrives, it takes the watermark of the original's source.
type Until struct {
	// Source is the ID of the corresponding source in the original pipeline. If it is empty there is none: the source
	// is not held, and a split has arrived when it has no backlog for the first time.
	Source string `json:"source,omitempty"`
	// Splits are the bounds by split. Other splits are not read.
	Splits    map[string]Bound `json:"splits,omitempty"`
	Watermark int64            `json:"watermark,omitempty"`
	// Complete makes the source fail if it cannot deliver all records up to the bounds.
	Complete bool `json:"complete,omitempty"`
	// Lossless is set if a sink relies on this source and the original's source not missing changes. Loss is the original's
	// report that it has; see Progress.Loss.
	Lossless bool   `json:"lossless,omitempty"`
	Loss     string `json:"loss,omitempty"`
	// OtherTime is set if the original's source has another event time, so that its watermark does not apply.
	OtherTime bool `json:"other_time,omitempty"`
	// Idle makes a task of a held source idle when all its splits have arrived; see package watermarklimit.
	Idle bool `json:"idle,omitempty"`
	// Guard is set if the source must not reject a record that the original has accepted.
	Guard *Guard `json:"guard,omitempty"`
}

// Bound is how far a split is read.
type Bound struct {
	Position json.RawMessage `json:"position,omitempty"`
	Ended    bool            `json:"ended,omitempty"`
}

// Progress is the state of a source in a checkpoint.
type Progress struct {
	Splits    map[string]Bound
	Watermark int64
	// Hold is the state of the split that is furthest from its bound. It is only meaningful for a source with Until.
	Hold connector.HoldState
	// Loss is a report that the source has skipped records or may have missed changes. An empty string means no loss.
	Loss string
	// UnreadSince is the time from which an external system has unread records, or 0 if it has none.
	UnreadSince int64
	// Mixed is set if a topic has records of both pipelines and other producers.
	Mixed bool
}

// ProgressOf reads the split items of a source.
func ProgressOf(items []snapshot.Item) (Progress, error) {
	out := Progress{Splits: map[string]Bound{}, Watermark: element.MinTime, Hold: connector.AtHold}
	var active []int64
	for _, item := range items {
		p, err := readProgress(item)
		if err != nil {
			return out, fmt.Errorf("split %s: %w", item.Key, err)
		}
		if p.Excluded {
			continue
		}
		out.Loss = cmp.Or(out.Loss, p.Loss)
		if p.Position != nil || p.Ended {
			out.Splits[item.Key] = Bound{json.RawMessage(p.Position), p.Ended}
		}
		if out.Hold != connector.BeforeHold && p.Hold != connector.AtHold {
			out.Hold = p.Hold
		}
		if p.Adopted != nil {
			p.Watermark = max(p.Watermark, *p.Adopted)
		}
		if p.Granted != nil && !p.Ended {
			p.Watermark = *p.Granted
		}
		if out.Mixed = out.Mixed || p.Mixed; p.UnreadSince != 0 {
			out.UnreadSince = min(cmp.Or(out.UnreadSince, p.UnreadSince), p.UnreadSince)
		}
		if out.Watermark = max(out.Watermark, p.Watermark); !p.Idle && !p.Ended {
			active = append(active, p.Watermark)
		}
	}
	if len(active) > 0 {
		out.Watermark = slices.Min(active)
	}
	return out, nil
}

// CheckHistory returns a *connector.HistoryError if a source can no longer deliver all records up to the bounds.
func CheckHistory(ctx context.Context, s connector.Source, bounds map[string]Bound) error {
	all, err := s.Splits(ctx)
	if err != nil {
		return fmt.Errorf("list splits: %w", err)
	}
	present, ended, read := map[string]bool{}, map[string]bool{}, map[string]connector.Position{}
	for _, split := range all {
		present[split.ID] = true
	}
	assigner := connector.SourceHooksOf(s).Assigner
	for _, id := range slices.Sorted(maps.Keys(bounds)) {
		if assigner != nil && assigner.Excludes(id) {
			continue
		}
		if !present[id] {
			return &connector.HistoryError{Reason: id + " no longer exists, or the source no longer selects it"}
		}
		read[id], ended[id] = connector.Position(bounds[id].Position), bounds[id].Ended
	}
	if checker, ok := s.(connector.HistoryChecker); ok && len(read) > 0 {
		return checker.CheckHistory(ctx, read, ended)
	}
	return nil
}

// noteLoss records that reading the split again may not reproduce the rows that it has emitted.
func (o *Operator) noteLoss(s *split, f *fetched) {
	if f.Skipped != nil {
		o.ctx.Meter.InputGaps.Add(1)
		o.ctx.Meter.SkippedMessages.Add(f.Skipped.Messages)
	}
	s.Repairing = s.Repairing && f.Skipped == nil && f.Warning == ""
	switch {
	case s.Loss != "":
	case f.Skipped != nil && !o.held(): // the user has accepted the loss of a held source
		s.Loss = f.Skipped.Error()
	case f.Warning != "" && o.isCDC():
		s.Loss = f.Warning
	}
}

// checkComplete fails a replay if a fetch reports a loss that the user has not accepted.
func (o *Operator) checkComplete(f *fetched) error {
	if f.Skipped != nil && o.held() && o.config.Until.Complete {
		return fmt.Errorf("cannot replay the input: %w", f.Skipped)
	}
	return o.checkLossless(f.Warning)
}

// checkLossless fails a replay if a report of missed changes means that it would leave stale rows in a sink.
func (o *Operator) checkLossless(report string) error {
	if report == "" || !o.held() || !o.config.Until.Lossless {
		return nil
	}
	return connector.InvalidConfig(fmt.Errorf("replaying the input could leave stale rows in the sinks, because the source may have missed changes: %s", report))
}

func (o *Operator) isCDC() bool { return o.replay() == connector.ReplaySnapshot }

func (o *Operator) replay() connector.Replay {
	return connectors.SourceCapabilities(o.config.Connector).Replay
}

// held reports whether the source is limited to the input of another pipeline.
func (o *Operator) held() bool { return o.config.Until != nil && o.config.Until.Source != "" }

// idleAtBounds reports whether the task is idle because it has emitted all records up to its bounds.
func (o *Operator) idleAtBounds() bool {
	return o.held() && o.config.Until.Idle && !slices.ContainsFunc(o.splits, func(s *split) bool { return s.Hold == connector.BeforeHold })
}

// hold passes the bounds on to the connector, before splits are opened.
func (o *Operator) hold(ctx context.Context) error {
	if o.config.Hold != "" {
		hold := o.hooks().Hold
		if hold == nil {
			return fmt.Errorf("source connector %s cannot pause at a specified position", o.config.Connector)
		}
		if err := hold(o.config.Hold); err != nil {
			return err
		}
	}
	if !o.held() {
		return nil
	}
	o.config.IdleMs = NeverIdle
	until := o.config.Until
	if err := o.checkLossless(until.Loss); err != nil {
		return err
	}
	if until.Complete && o.ctx.RestoredFrom == 0 && o.ctx.Task == 0 {
		if err := CheckHistory(ctx, o.source, until.Splits); err != nil {
			return fmt.Errorf("cannot replay the input: %w", err)
		}
	}
	positions, ended := map[string]connector.Position{}, map[string]bool{}
	for id, b := range until.Splits {
		positions[id], ended[id] = connector.Position(b.Position), b.Ended
	}
	switch s := o.source.(type) {
	case replayer:
		s.Replay(positions, ended, until.Complete)
	case connector.Holder:
		maps.DeleteFunc(positions, func(id string, _ connector.Position) bool { return ended[id] })
		return s.HoldAt(positions)
	default:
		if o.hooks().Hold == nil && (o.replay() == connector.ReplayLog || o.isCDC()) {
			return connector.InvalidConfig(fmt.Errorf("connector %s declares that it can be replayed, but its source does not implement connector.Holder", o.config.Connector))
		}
	}
	return nil
}

// replayer is like connector.Holder, for a source whose records can change, even in a split that has ended. With verify,
// its readers fail if their records differ from those that were read up to the positions.
type replayer interface {
	Replay(read map[string]connector.Position, ended map[string]bool, verify bool)
}

// skips reports whether a split is not read at all.
func (o *Operator) skips(s *split) bool {
	if !o.held() {
		return s.Ended
	}
	_, bounded := o.config.Until.Splits[s.id]
	return s.Ended || !bounded
}

// resetArrival forgets what a restored split has reported about earlier bounds.
func (o *Operator) resetArrival(s *split) {
	if s.Hold != connector.BeforeHold && s.HoldOf != crc32.ChecksumIEEE(o.ctx.Config) {
		s.Hold, s.HoldOf = connector.BeforeHold, 0
	}
	if s.Hold != connector.BeforeHold {
		// The arrival has to reach a checkpoint of this revision, even if only the clock of a temporal filter has changed.
		o.ctx.Meter.Ripe.Add(1)
	}
	if o.held() {
		s.Idle = false
	}
	if o.config.Until != nil && o.skips(s) {
		o.noteArrival(s, &fetched{ended: true})
	}
}

// noteArrival records whether a fetch was the last one before the split's bound.
func (o *Operator) noteArrival(s *split, f *fetched) {
	until := o.config.Until
	if until == nil || s.Hold != connector.BeforeHold {
		return
	}
	b, bounded := until.Splits[s.id]
	switch {
	case f.Hold != connector.BeforeHold && !o.held():
		// A new table shares the log of held ones, which report whether it is past the bounds. This state is never reset.
		s.Hold = connector.AtHold
	case f.Hold != connector.BeforeHold:
		s.Hold = f.Hold
	case f.ended && bounded && !b.Ended && o.config.Hold == "":
		s.Hold = connector.PastHold
	case f.ended, f.Drained && (!o.held() || o.config.Hold != ""): // a topic ends no earlier than its hold
		s.Hold = connector.AtHold
	default:
		return
	}
	if s.HoldOf = crc32.ChecksumIEEE(o.ctx.Config); o.held() && !until.OtherTime {
		s.Watermark = max(s.Watermark, until.Watermark)
	}
	o.ctx.Meter.Ripe.Add(1)
}
