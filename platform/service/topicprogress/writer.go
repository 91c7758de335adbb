package topicprogress

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// partitionGrace and sourceGrace are how long the unchanged watermark of a writer without unread input holds its
	// readers. They exceed the times for which a quiet partition and a quiet source hold the writer itself.
	partitionGrace = 12 * time.Second
	sourceGrace    = 75 * time.Second
	// drainedSkew is how outdated a report can be that a split of an external system has no backlog.
	drainedSkew = time.Second
	// busyAfter is the lag from which a writer counts as having a backlog.
	busyAfter = 3 * time.Second
	// abandonedAfter is how long other producers must continue without a stalled writer before it is ignored.
	abandonedAfter = 15 * time.Minute
)

// writer is a sink that writes to a topic.
type writer struct {
	pipeline   *pipeline
	id, topic  string
	inputs     []*reader
	columns    []string // the time attributes that it writes
	expression string   // the computed time attribute whose columns it writes

	updated   uint64 // the round of the fields below
	watermark element.Watermark
	since     time.Time // when the watermark was first seen
	// caughtUp is a time such that the output for all input that existed then, at the start of the chain, is published.
	caughtUp time.Time
	target   *target
	cause    *writer // the writer that it waits for, which can be itself; nil if it has caught up
	// waiting is since when it has had unread input without publishing a checkpoint after waitingAt.
	waiting   time.Time
	waitingAt *checkpoint
}

// target is the input that a writer must read to have caught up as of a time. It stays fixed until it is reached, so
// that a writer that always lags still makes progress.
type target struct {
	asOf time.Time
	ends map[*reader]*jetstream.Ends
}

func newWriter(p *pipeline, n *physical.Node) *writer {
	w := &writer{pipeline: p, id: n.Stored.ID, topic: topicOf(n.Stored), columns: slices.Clone(n.Inputs[0].Times)}
	for _, in := range n.Inputs {
		w.columns = slices.DeleteFunc(w.columns, func(name string) bool { return !slices.Contains(in.Times, name) })
	}
	if e := n.Inputs[0].ComputedTime; e != nil && len(n.Inputs) == 1 {
		w.expression = e.String()
	}
	return w
}

// writersOf returns the up-to-date writers that hold a reader.
func (n *namespace) writersOf(ctx context.Context, r *reader) (out []*writer, err error) {
	for _, w := range n.writers[r.topic] {
		if w.pipeline.Job.State == catalog.JobFinished || n.inCycle(r, w) {
			continue
		}
		if err := n.update(ctx, w); err != nil {
			return nil, err
		}
		ends, err := n.endsOf(ctx, r.topic)
		if err != nil {
			return nil, err
		}
		if !w.abandoned(ends.Stored) {
			out = append(out, w)
		}
	}
	return out, nil
}

// update determines the progress of a writer, once per round.
func (n *namespace) update(ctx context.Context, w *writer) error {
	if w.updated == n.round {
		return nil
	}
	p := w.pipeline
	if err := n.refresh(ctx, p); err != nil { // the writer holds its readers at the previous checkpoint
		n.Log.Debug("cannot read the progress of a writer", "error", err)
	}
	watermark := element.Watermark{Time: element.MinTime}
	if p.published != nil {
		watermark = p.published.sinks[w.id]
	}
	if watermark != w.watermark || w.since.IsZero() {
		w.watermark, w.since = watermark, n.now
	}
	next := &target{asOf: n.now, ends: map[*reader]*jetstream.Ends{}}
	w.cause = nil
	for _, r := range w.inputs {
		if err := n.addInput(ctx, w, r, next); err != nil {
			return err
		}
	}
	if w.target == nil || w.reach(w.target) {
		w.target = next
	}
	if w.reach(next) {
		w.target = nil
	} else {
		w.cause = w
	}
	if w.cause != w || w.waitingAt != p.published || w.waiting.IsZero() {
		w.waiting, w.waitingAt = n.now, p.published
	}
	w.updated = n.round
	return nil
}

// addInput adds the current end of a writer's input to a target.
func (n *namespace) addInput(ctx context.Context, w *writer, r *reader, t *target) error {
	if r.topic == "" {
		until, backlog := r.readUntil(n.now)
		if until.Before(t.asOf) {
			t.asOf = until
		}
		if backlog {
			w.cause = w
		}
		return nil
	}
	ends, err := n.endsOf(ctx, r.topic)
	if errors.Is(err, connector.ErrPermanent) || errors.Is(err, jetstream.ErrNoTopic) {
		return nil // a deleted topic has no unread input
	}
	if err != nil {
		return err
	}
	t.ends[r] = ends
	upstream, err := n.writersOf(ctx, r)
	for _, u := range upstream {
		if u.caughtUp.Before(t.asOf) {
			t.asOf, w.cause = u.caughtUp, u.cause
		}
	}
	return err
}

// readUntil returns up to which time the output for a source of an external system is published.
func (r *reader) readUntil(now time.Time) (until time.Time, backlog bool) {
	switch c := r.pipeline.published; {
	case c == nil:
		return time.Time{}, true
	case c.sources[r.id].UnreadSince != 0:
		return time.UnixMicro(c.sources[r.id].UnreadSince).Add(-drainedSkew), true
	case c.id != r.pipeline.Job.Last.ID:
		return c.time.Add(-drainedSkew), false
	default: // new records would have caused another checkpoint within the interval
		quiet := now.Add(-r.pipeline.interval() - drainedSkew)
		return slices.MaxFunc([]time.Time{c.time, quiet}, time.Time.Compare).Add(-drainedSkew), false
	}
}

func (p *pipeline) interval() time.Duration {
	return time.Duration(p.Current.IntervalMs) * time.Millisecond
}

// reach reports whether the writer has published the output for a target, and records that.
func (w *writer) reach(t *target) bool {
	for r, ends := range t.ends {
		if !w.pipeline.published.covers(r, ends) {
			return false
		}
	}
	if t.asOf.After(w.caughtUp) {
		w.caughtUp = t.asOf
	}
	return true
}

// abandoned reports whether the writer's topic, whose last record was stored at a time, has long continued without it.
func (w *writer) abandoned(stored time.Time) bool {
	if w.cause == nil {
		return false
	}
	p := w.cause.pipeline
	stalled := w.cause.waiting.Add(p.interval())
	if p.Job.State == catalog.JobStopped || p.Job.State == catalog.JobFailed {
		stalled = time.UnixMicro(p.Job.Since)
	}
	return stored.Sub(stalled) > abandonedAfter
}

// forwards reports whether the writer's watermark applies to a reader's event time.
func (w *writer) forwards(t source.TimeAttribute) bool {
	return t.Column != "" && slices.Contains(w.columns, t.Column) || t.Expression != "" && t.Expression == w.expression
}

// advance returns how far a watermark of the writer advances a reader. A reader with a longer delay keeps the difference.
func (w *writer) advance(watermark int64, t source.TimeAttribute) int64 {
	if watermark == element.MinTime || t.Delay < 0 || !w.forwards(t) {
		return element.MinTime
	}
	extra := int64(0)
	for _, r := range w.inputs {
		extra = max(extra, t.Delay-max(r.time.Delay, 0))
	}
	return watermark - extra
}

// progress describes the writer to a reader.
func (w *writer) progress(t source.TimeAttribute, now time.Time) source.Writer {
	out := source.Writer{Watermark: element.MinTime, Advance: w.advance(w.watermark.Time, t), Behind: now.Sub(w.caughtUp)}
	if w.cause != nil {
		p := w.cause.pipeline
		out.Busy = out.Behind > busyAfter
		out.NeedsSlots = p.Desired == catalog.DesiredRunning && p.Job.State != catalog.JobFailed && !p.Job.State.HasTasks()
	}
	if !w.forwards(t) {
		return out
	}
	if out.Watermark = w.watermark.Time; w.watermark.Status == element.Idle {
		return out
	}
	settled := w.caughtUp.Add(-partitionGrace)
	if len(w.inputs) > 1 {
		settled = w.caughtUp.Add(-sourceGrace)
	}
	if settled.Before(w.since) { // the watermark is advancing, so only the watermark counts
		settled, out.Busy = time.Time{}, true
	}
	out.Behind = now.Sub(settled)
	return out
}
