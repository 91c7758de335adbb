// Package match is the native operator for MATCH_RECOGNIZE. It advances all partial matches
// together. The first to complete is emitted, and determines where the next match can start.
package match

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// The state IDs. The first two belong to the event-time buffer.
const (
	rowsWaiting state.ID = iota
	nextNumber
	rows // the rows that belong to a run
	runs
)

// Operator matches a pattern in one input.
type Operator struct {
	*compiled
	ctx      *operator.Context
	config   Config
	queue    *eventtimebuffer.Queue
	read     *batch.Builder // rows of the input
	refs     *batch.Builder
	out      *batch.Builder
	time     int
	keys     []int
	columns  []int // by reference
	sets     []*aggfunc.Set
	reader   *eventtimebuffer.Reader
	selected []int32
	walk     walk
	failure  string // the error of a condition for the current row
	// memoryless is set if runs in the same state can be merged.
	memoryless bool
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	var err error
	o.reader = eventtimebuffer.NewReader(ctx)
	if o.queue, err = eventtimebuffer.New(ctx, eventtimebuffer.Options{Time: o.config.Time, Then: o.config.Order, Rows: rowsWaiting, Next: nextNumber}); err != nil {
		return err
	}
	in := ctx.Inputs[0]
	out, refs, err := o.config.build(in, ctx.Key[0])
	if err != nil {
		return err
	}
	if o.compiled, err = o.config.compile(refs); err != nil {
		return err
	}
	o.memoryless = o.config.memoryless()
	o.read, o.refs, o.out, o.time = batch.NewBuilder(in), batch.NewBuilder(refs), batch.NewBuilder(out), in.Index(o.config.Time)
	for _, k := range ctx.Key[0][o.config.Hidden:] {
		o.keys = append(o.keys, in.Index(k))
	}
	for _, r := range o.config.References {
		var set *aggfunc.Set
		if r.Kind == Aggregate {
			if set, err = aggfunc.New([]aggfunc.Call{*r.Call}, in, false); err != nil {
				return err
			}
		}
		o.columns, o.sets = append(o.columns, in.Index(r.Column)), append(o.sets, set)
	}
	return nil
}

// Process buffers rows until the watermark passes them.
func (o *Operator) Process(_ int, b *batch.Batch) error { return o.queue.Put(b) }

// release advances the pattern over the due rows of a key.
func (o *Operator) release(slot state.Slot) error {
	defer o.reader.Release()
	fresh := o.queue.Take(o.reader, slot)
	s := o.ctx.State
	if len(fresh) == 0 && !o.config.timesOut() {
		if o.config.Within > 0 && o.queue.Expire(slot, rows, o.config.Within) {
			s.Clear(slot, runs)
		}
		return nil
	}
	stored, _ := s.Get(slot, runs)
	live, err := readRuns(stored)
	if err != nil {
		return err
	}
	old := o.reader.Read(slot, rows, nil)
	if len(old)+len(fresh) == 0 {
		return nil
	}
	for _, list := range [][]eventtimebuffer.Entry{old, fresh} {
		for i := range list {
			if err := o.queue.Format.Read(list[i].Row, o.read.Rows, 0); err != nil {
				return fmt.Errorf("cannot read a MATCH_RECOGNIZE row: %w", err)
			}
			o.read.EndRow(batch.NoTime)
		}
	}
	b := o.read.Finish("", 0)
	defer b.Release()
	for i := len(old); i < b.Physical(); i++ {
		if live, err = o.step(b, i, live); err != nil {
			return err
		}
	}
	if o.config.timesOut() {
		if live, err = o.expire(b, o.queue.Passed(), live); err != nil {
			return err
		}
		if len(live) > 0 { // the runs are ordered by their start
			s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: o.deadline(b, &live[0])})
		}
	} else if o.config.Within > 0 && len(live) > 0 {
		o.queue.ScheduleExpiry(slot, &fresh[len(fresh)-1], o.config.Within)
	}
	return o.keep(slot, old, fresh, live)
}

// keep stores the runs and their rows.
func (o *Operator) keep(slot state.Slot, old, fresh []eventtimebuffer.Entry, live []run) error {
	first := len(old) + len(fresh)
	for _, r := range live {
		first = min(first, r.start)
	}
	s := o.ctx.State
	for _, e := range old[:min(first, len(old))] {
		s.DeleteEntry(slot, rows, e.Key)
	}
	for _, e := range fresh[max(first-len(old), 0):] {
		if err := s.PutEntry(slot, rows, e.Key, e.Row); err != nil {
			return fmt.Errorf("cannot store a MATCH_RECOGNIZE row: %w", err)
		}
	}
	for i := range live {
		live[i].start -= first
	}
	if len(live) == 0 {
		s.Clear(slot, runs)
		o.queue.Forget(slot)
		return nil
	}
	if err := s.Put(slot, runs, appendRuns(nil, live)); err != nil {
		return fmt.Errorf("cannot store %d partial matches: %w", len(live), err)
	}
	return nil
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark processes the rows that it has passed, and forwards the watermark.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	return o.queue.Watermark(input, w, o.release, o.flush)
}

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the buffered rows and the partial matches.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return o.queue.Snapshot(), nil
}

// EndOfInput does nothing, because the final watermark emitted all results.
func (o *Operator) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Operator) Close() error { return nil }
