// Package source is the operator at the head of a pipeline: it reads the splits
// that fall to its task, gives rows their event time, keeps a watermark for each
// split and knows when one is idle. It must not know which connector it reads,
// nor how its batches travel.
package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/timeprecision"
	"github.com/weirstream/weir/platform/record/valuerange"
	"github.com/weirstream/weir/platform/store/blob"
)

// Kind is the operator's name in job graphs.
const Kind = "source"

// DefaultIdle is the idle timeout of a source whose event time is not used; see NewTracker.
const DefaultIdle = 2 * time.Second

// NeverIdle is the value of Config.IdleMs with which a split without records holds back the
// watermark indefinitely.
const NeverIdle = -1

// The outputs.
const (
	Rows        = 0
	DeadLetters = 1 // only with Config.DeadLetters; see deadletter.Schema
)

// Config is the operator's part of a job graph.
type Config struct {
	// Connector and Options are what Deps.Open makes the source of.
	Connector string          `json:"connector"`
	Options   json.RawMessage `json:"options,omitempty"`
	// EventTime is the timestamp column that holds event times; empty: the
	// record's own time, or when it was stored.
	EventTime string `json:"event_time,omitempty"`
	// Declared is event time as SQL declares it, in place of EventTime and LatenessMs.
	Declared *Declared `json:"declared,omitempty"`
	// LatenessMs is how far out of order the rows of a split may be.
	LatenessMs int64 `json:"lateness_ms,omitempty"`
	// IdleMs is how long a fully read split waits before it becomes idle, or NeverIdle. If it is 0,
	// the default policy applies; see idleness.
	IdleMs int64 `json:"idle_ms,omitempty"`
	// StartActive makes a split that was idle at the checkpoint active until it has been read to its end again.
	StartActive bool `json:"start_active,omitempty"`
	// MaxDriftMs: a split is not read further than this ahead, in event time, of
	// the slowest one that is not idle. 0: no limit.
	MaxDriftMs int64 `json:"max_drift_ms,omitempty"`
	// MaxAheadMs: a row whose event time is further than this ahead of the clock is
	// refused, or moves no watermark where there are no dead letters. 0: no limit.
	MaxAheadMs int64 `json:"max_ahead_ms,omitempty"`
	// DeadLetters: records that cannot be decoded go to output 1; otherwise they fail the job.
	DeadLetters bool `json:"dead_letters,omitempty"`
	// Hold is where the source waits while another pipeline stands there; empty: nowhere.
	Hold string `json:"hold,omitempty"`
	// Ranges are the values that the query accepts. The connector can skip other rows.
	Ranges []valuerange.Range `json:"ranges,omitempty"`
	// VersionKey is the primary key of a changelog that a temporal join reads; see pendingUpdates.
	VersionKey []string `json:"version_key,omitempty"`
	// Projections are the sets of columns that the queries read, except for the set of all columns. An invalid record still
	// reaches the queries whose set is valid.
	Projections [][]string `json:"projections,omitempty"`
	// Identifying are the columns that only match a retraction with its row. An invalid value in them is read as NULL.
	Identifying []string `json:"identifying,omitempty"`
	// ForwardsRetractions is set if the retractions of a changelog without a key reach a sink's key without a check.
	ForwardsRetractions bool `json:"forwards_retractions,omitempty"`
	// Precisions are the declared precisions of times, where they are below microseconds.
	Precisions []timeprecision.Limit `json:"precisions,omitempty"`
	// Until bounds the source by the positions of another pipeline. It can be nil.
	Until *Until `json:"until,omitempty"`
	// SharedLog names the database log that the source reads together with the other sources of its stage. It replaces
	// the operator's ID as the owner of external resources.
	SharedLog string `json:"shared_log,omitempty"`
	// Stored replaces the connector with the rows in a checkpoint. It requires Until, and can be nil.
	Stored *StoredTable `json:"stored,omitempty"`
}

// Deps is what the operator needs from its server.
type Deps struct {
	// Open makes the connector's source, which gives rows of that schema.
	Open func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error)
	// Writers returns the progress of a topic's writers. If it is nil, no writer holds the watermark.
	Writers func(context.Context, WritersRequest) (Writers, error)
	// Checkpoints is the store from which Config.Stored is read.
	Checkpoints blob.Store
	// Answers receives the output of CDC and view sources during a shadow run. It can be nil.
	Answers *answerlog.Log
	// LagEvery overrides DefaultLagEvery.
	LagEvery time.Duration
	// Replayed means that the splits are read by Replay instead of Poll, and that no position is ever committed.
	Replayed bool
}

// Operator reads the splits of one task. Each split has a goroutine that reads ahead into a bounded queue, or shares one
// with the other sources of a database log. The task's goroutine takes fetches from the queues in Poll, and owns the
// progress of all splits. Committed can be called from any goroutine.
//
// Invariants:
//   - Each split is read by one task: the one that the connector assigns, or else its index modulo the parallelism.
//     Progress is stored by split ID, and every task is restored with that of all splits, so the parallelism can change.
//   - The position of a split advances when the task emits a fetch, not when the reader returns it. A checkpoint
//     therefore excludes the queued fetches, which are read again after a restore.
//   - A barrier does not divide a database transaction, or the fetches that updateBoundary groups because they contain
//     the two rows of an update. InTransaction delays the barrier, so that no checkpoint commits half of either.
//   - The fetch limit does not change which rows are late. If it divides a fetch, a watermark that advances per fetch
//     does so after the last part.
//   - Positions are acknowledged to the external system when their checkpoint is durable, not when it is committed. The
//     system can then discard the records, which a restore from an earlier checkpoint would require.
type Operator struct {
	deps   Deps
	ctx    *operator.Context
	config Config
	column int // of event times, or -1
	dead   *deadletter.Writer

	readAhead *readahead.Budget

	precision    timeprecision.Truncator
	upserts      bool // rows replace each other by key
	placeholders *placeholderGuard
	versionKey   []int        // columns
	guard        *rowGuard    // can be nil
	redelivery   *redelivery  // can be nil
	recorder     *recorder    // can be nil
	restricted   restrictions // of the current batch

	declared *declared // nil: the configuration has none

	source   connector.Source
	life     context.Context //nolint:containedctx // a shared log is opened after Open has returned
	stop     func()
	log      *sharedLog // nil unless the source leads one
	splits   []*split
	excluded []*split // not read; see setAsideExcluded
	sealed   bool     // see seal
	next     int      // split to ask first
	merger   *element.Merger
	passed   element.Watermark // the one that stands downstream
	drained  bool              // a barrier asked to stop
	drift    drift
	ahead    uint64 // rows that were too far ahead of the clock
	growth   growth
	idleness *idleness               // nil: splits become idle after a timeout
	resume   resumeHold              // with such a timeout
	tracker  *operator.SourceTracker // nil: the source's progress is not shared
	writers  *writerHold             // can be nil
	compared int64                   // when the splits were compared last
	inform   *informer               // nil: the source has nobody to tell
	picker   *trace.Picker           // nil: nobody follows records
	traced   []connector.Traced      // of the batch at hand
	blocked  *operator.Problem       // the current warning about an open transaction, or nil

	midUpdate    bool         // the split at index next has emitted half of an update; see updateBoundary
	catchUpSince int64        // when the source opened, for as long as barriers wait for its backlog
	gapsRepaired bool         // see TakeGapsRepaired
	fetchRows    atomic.Int64 // see LimitFetches
}

var (
	_ operator.Source         = (*Operator)(nil)
	_ operator.CommitListener = (*Operator)(nil)
	_ operator.TimerScheduler = (*Operator)(nil)
	_ operator.Linker         = (*Operator)(nil)
)

// New makes the operator.
func New(d Deps) *Operator { return &Operator{deps: d} }

// Poll emits one batch of the split whose turn it is.
func (o *Operator) Poll() (bool, error) {
	if o.drained {
		return false, nil
	}
	now := o.ctx.Clock()
	if o.log != nil {
		return o.log.poll(now)
	}
	o.grow()
	o.writers.poll(o, now)
	if err := o.markIdle(now); err != nil {
		return false, err
	}
	o.drift.begin(o, now)
	for n := range o.splits {
		i := (o.next + n) % len(o.splits)
		s := o.splits[i]
		if o.midUpdate && n > 0 {
			break
		}
		if s.Ended || !o.midUpdate && o.drift.holds(o, s) {
			continue
		}
		f, ok := s.take()
		if !ok {
			continue
		}
		o.next = (i + 1) % len(o.splits)
		if o.midUpdate = f.midUpdate; o.midUpdate {
			o.next = i
		}
		if err := o.handle(i, f, now); err != nil {
			return false, err
		}
		return true, o.passWatermark()
	}
	return false, o.passWatermark()
}

// handle emits what a reader gave.
func (o *Operator) handle(i int, f fetched, now int64) error {
	s := o.splits[i]
	o.redelivery.observe(&f.Fetch)
	if o.restricted = f.restricted; f.periods != nil {
		s.Periods = f.periods
	}
	if err := o.pairUpdates(i, &f, now); err != nil {
		return err
	}
	switch {
	case f.ended:
		s.Ended, s.Idle = true, false
		o.applyDeferred(s, f.Stored, now)
		o.noteArrival(s, &f)
		o.ctx.Meter.Ripe.Add(1)
		o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: element.Finished})
		return nil
	case f.err != nil && o.held() && errors.As(f.err, new(*connector.DataLost)):
		return fmt.Errorf("the replay cannot continue; cancel the backfill or shadow run and start it again, without changing on_data_lost: cannot read split %q: %w", s.id, f.err)
	case f.err != nil:
		return fmt.Errorf("cannot read split %q: %w", s.id, f.err)
	}
	o.noteBacklog(s, &f, now)
	o.noteCatchUp(s, &f)
	s.Position, s.unordered = f.After, f.Unordered
	// Which rows are late must not depend on the size of the parts, so the watermark advances after the last one. A
	// declared watermark applies to each row.
	continued := s.partial && !f.Unordered
	s.partial = f.partial && !f.Unordered && o.declared == nil
	if f.Drained || f.Batch != nil { // the rows of a transaction can arrive after the news of its commit
		s.setUncommitted(&f, now)
	}
	if f.Batch != nil {
		o.noteRecords(s, &f, now)
	}
	if f.Advanced {
		o.ctx.Meter.Ripe.Add(1)
	}
	if f.Warning != "" {
		o.ctx.Meter.Problem.Store(&operator.Problem{Text: f.Warning, Micros: now})
	}
	if err := o.checkComplete(&f); err != nil {
		if f.Batch != nil {
			f.Batch.Release()
		}
		return err
	}
	if f.Skipped != nil && f.Warning == "" {
		o.ctx.Meter.Problem.Store(&operator.Problem{Text: "the source skipped records that are no longer available, as its configuration allows: " + f.Skipped.Error(), Micros: now})
	}
	o.noteLoss(s, &f)
	o.ctx.Meter.BytesIn.Add(uint64(f.Bytes))
	if f.Stored != 0 {
		s.since = f.Stored
	}
	o.meterLag(now)
	if g := o.placeholders; g != nil {
		if g.split = s; !o.deps.Replayed || f.Batch == nil { // a replay rejects records ahead of the rows that it emits
			defer s.applyRejections()
		}
	}
	if err := o.reject(s, f.Rejected); err != nil {
		if f.Batch != nil {
			f.Batch.Release()
		}
		return err
	}
	if f.Drained {
		s.drainedAt, s.confirmed = max(now, 1), now
	} else if f.Batch != nil || f.records() > 0 {
		s.drainedAt, s.Idle = 0, false
	}
	if f.Batch != nil {
		s.Idle = false
		o.ctx.Meter.RecordsIn.Add(uint64(f.Batch.Len() + f.omitted))
		o.traced = f.Traced
		if err := o.emit(i, f.Batch, now); err != nil {
			return err
		}
		if o.tracker != nil {
			o.tracker.Advance(s.Watermark, f.Stored, now)
		}
	}
	if f.Drained || f.EndOfSnapshot || continued && !s.partial {
		o.applyDeferred(s, f.Stored, now)
	}
	o.noteArrival(s, &f)
	if o.sealed && s.Hold == connector.AtHold { // the original pipeline's split has ended there
		s.Ended, s.Idle = true, false
	}
	o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: s.status()})
	return nil
}

// noteRecords ends the silence of a split before its new records are emitted.
func (o *Operator) noteRecords(s *split, f *fetched, now int64) {
	if s.Adopted != nil {
		s.assume(*s.Adopted)
	}
	s.Adopted = nil
	if o.tracker != nil {
		o.tracker.AddRecords(f.Batch.Len())
	}
	if o.idleness == nil {
		if o.declared != nil {
			o.wake(now)
		}
		return
	}
	if s.Stored, s.lastRecord = f.Stored, now; f.Stored != 0 {
		s.lastRecord = min(f.Stored, now)
	}
	o.idleness.observe(o, now)
}

// emit gives the rows of a split their event times and passes them on.
func (o *Operator) emit(i int, b *batch.Batch, now int64) error {
	b, err := o.truncateTimes(b)
	if err != nil {
		return err
	}
	if o.declared != nil {
		return o.emitDeclared(i, b, now)
	}
	b, latest, err := o.eventTimes(b)
	if bound := o.bound(now); err == nil && latest > bound {
		b, latest, err = o.withoutAhead(b, bound)
	}
	if err != nil {
		return err
	}
	if latest != batch.NoTime {
		o.noteOverdue(o.splits[i], b, b.Times)
		o.splits[i].advance(latest - o.config.LatenessMs*1000 - 1)
	}
	return o.give(b)
}

func (o *Operator) meterLag(now int64) {
	since := int64(0)
	for _, s := range o.splits {
		s.showLag()
		if at := s.waits(now); at != 0 && (since == 0 || at < since) {
			since = at
		}
	}
	o.ctx.Meter.LagSince.Store(since)
}

// Done is true once every split has ended and been emitted.
func (o *Operator) Done() bool {
	for _, s := range o.splits {
		if !s.Ended {
			return false
		}
	}
	return !o.growth.open()
}

// Barrier gives where each split stands in what was emitted.
func (o *Operator) Barrier(b element.Barrier) (operator.Snapshot, error) {
	out := operator.Snapshot{Items: o.redelivery.items()}
	if o.log != nil {
		o.log.barrier(b)
	}
	o.resume.barrier(o, b.ID)
	o.recorder.barrier(b.ID)
	var silence, idleAt int64
	if p := o.idleness; p != nil && p.merged() && len(o.splits) > 0 && !o.Done() {
		silence, idleAt = p.silence, p.wakeAt(o.ctx.Clock())
	}
	if out.WakeAt = idleAt; o.writers.holds(o) {
		out.WakeAt = o.ctx.Clock() + heldSleep
	}
	for _, s := range slices.Concat(o.splits, o.excluded) {
		s.SilenceMs, s.IdleAt, s.UnreadSince = silence/1000, idleAt, o.unreadSince(s)
		o.writers.record(o, s)
		if s.pending != nil {
			s.Updates = s.pending.stored()
		}
		item, err := s.item()
		if err != nil {
			return out, err
		}
		if item != nil {
			out.Items = append(out.Items, *item)
		}
	}
	o.inform.note(b.ID, o.splits)
	if b.Actions&element.Drain != 0 {
		o.drained = true
	}
	return out, nil
}

// Timers looks for splits that have become idle.
func (o *Operator) Timers(clockMicros int64) error {
	if o.drained {
		return nil
	}
	if err := o.markIdle(clockMicros); err != nil {
		return err
	}
	o.meterLag(clockMicros) // it grows also while nothing is read
	o.compare(clockMicros)
	return o.passWatermark()
}

var errHead = errors.New("a source operator cannot receive input")

// Process is never called: a source has no input.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	b.Release()
	return errHead
}

// Watermark is never called: a source has no input.
func (o *Operator) Watermark(int, element.Watermark) error { return errHead }

// EndOfInput is never called: a source has no input.
func (o *Operator) EndOfInput(int) error { return errHead }

// Close stops the readers and waits for them.
func (o *Operator) Close() error {
	if o.stop != nil {
		o.stop()
	}
	errs := []error{o.growth.close(), o.log.close()}
	o.inform.close()
	o.writers.close()
	for _, s := range o.splits {
		errs = append(errs, s.close())
	}
	if o.source != nil {
		errs = append(errs, o.source.Close())
	}
	return errors.Join(errs...)
}
