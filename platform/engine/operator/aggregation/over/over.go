// Package over is the native operator for OVER windows. It buffers rows until the watermark passes
// their time or the input ends, and then processes them in order.
package over

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// The state IDs. The first two belong to the event-time buffer.
const (
	rowsWaiting state.ID = iota
	nextNumber
	accumulators
	inFrame
	groupMaps
)

// Operator evaluates window functions over one input.
type Operator struct {
	ctx    *operator.Context
	config Config
	set    *aggfunc.Set
	queue  *eventtimebuffer.Queue
	rows   *batch.Builder // of the input's schema
	out    *batch.Builder
	places []place
	cursor state.Cursor
	reader *eventtimebuffer.Reader

	live *live          // nil if results are final
	made *batch.Builder // of the output's schema, for live results
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.reader = ctx, eventtimebuffer.NewReader(ctx)
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if o.config.Live {
		return o.open()
	}
	options := eventtimebuffer.Options{
		Time: o.config.Time, Then: o.config.Then, Order: o.config.Order, Rows: rowsWaiting, Next: nextNumber,
		Refuses: func(b *batch.Batch, row int) string { return o.set.Refuses(b.Columns, row, o.ctx.NarrowKeys) },
		Closed: func(slot state.Slot) {
			ctx.State.Clear(slot, inFrame)
			o.clearAccumulators(slot)
		},
	}
	if o.config.waitsForWindow() {
		options.Time, options.Then = o.config.Closes, o.config.Order
	}
	var err error
	if o.queue, err = eventtimebuffer.New(ctx, options); err != nil {
		return err
	}
	return o.open()
}

// open initializes the parts that do not depend on how rows are buffered.
func (o *Operator) open() error {
	in := o.ctx.Inputs[0]
	out, set, err := o.config.build(in)
	if err != nil {
		return err
	}
	set.SetMemory(o.ctx.Memory)
	o.set, o.rows, o.out = set, batch.NewBuilder(in), batch.NewBuilder(out)
	for _, p := range o.config.Places {
		o.places = append(o.places, place{Call: p, column: in.Index(p.Column), otherwise: in.Index(p.Default)})
	}
	if o.config.Live {
		o.made = batch.NewBuilder(out)
		return o.openLive()
	}
	return nil
}

// Process buffers rows until they are due.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	if o.live != nil {
		return o.change(b)
	}
	return o.queue.Put(b)
}

// release processes the due rows of a key.
func (o *Operator) release(slot state.Slot) error {
	defer o.reader.Release()
	fresh := o.queue.Take(o.reader, slot)
	if len(fresh) == 0 {
		if o.config.limitedByTime() && o.queue.Expire(slot, inFrame, o.config.Preceding) {
			o.clearAccumulators(slot)
		}
		return nil
	}
	if o.config.limitedByTime() {
		o.queue.ScheduleExpiry(slot, &fresh[len(fresh)-1], o.config.Preceding)
	}
	if o.config.waitsForWindow() {
		for i := range fresh { // the sort key starts with the window time
			fresh[i].Key = fresh[i].Key[numberBytes:]
		}
		o.ctx.State.Clear(slot, nextNumber)
	}
	old, unread := o.readFrame(slot, fresh)
	left, err := o.compute(slot, old, fresh, unread)
	if err != nil {
		return err
	}
	return o.keepFrame(slot, old, fresh, left)
}

// readFrame returns the stored rows that the fresh rows require. For a ROWS frame, those are the rows that leave it,
// and unread is the number of the others.
func (o *Operator) readFrame(slot state.Slot, fresh []eventtimebuffer.Entry) (old []eventtimebuffer.Entry, unread int) {
	c := &o.config
	if c.Time == "" || !c.Rows || c.Preceding < 0 || len(c.Places) > 0 {
		return o.reader.Read(slot, inFrame, o.leaving(fresh)), 0
	}
	stored := aggfunc.Count(o.ctx.State.Mutable(slot, accumulators, o.set.Width()))
	leaving := min(stored+int64(len(fresh))-1-c.Preceding, stored)
	for _, e := range state.ScanPage(o.ctx.State, slot, inFrame, nil, int(max(leaving, 1)), nil) {
		old = append(old, o.reader.Copy(e.Key, e.Value))
	}
	return old, int(stored) - len(old)
}

// leaving returns the highest sort key of a stored row that can leave the frame of the fresh rows, or nil if all
// stored rows are required. The other rows of a RANGE frame are already in the accumulator, and reading them for
// each new row would take quadratic time.
func (o *Operator) leaving(fresh []eventtimebuffer.Entry) []byte {
	if !o.config.limitedByTime() {
		return nil
	}
	return ordering.OfTime(ordering.TimeOf(fresh[len(fresh)-1].Place()) - o.config.Preceding)
}

// keepFrame stores the rows that later frames require, given how many have left the frame.
func (o *Operator) keepFrame(slot state.Slot, old, fresh []eventtimebuffer.Entry, left int) error {
	s := o.ctx.State
	if o.queue.AtEnd() || o.config.waitsForWindow() {
		o.clearAccumulators(slot)
		return nil
	}
	for _, e := range old[:min(left, len(old))] {
		s.DeleteEntry(slot, inFrame, e.Key)
	}
	for _, e := range fresh[max(left-len(old), 0):] {
		if err := s.PutEntry(slot, inFrame, e.Key, e.Row); err != nil {
			return fmt.Errorf("cannot store an OVER window row: %w", err)
		}
	}
	return nil
}

func (o *Operator) clearAccumulators(slot state.Slot) {
	o.ctx.State.Clear(slot, accumulators)
	if o.set.UsesMaps() {
		o.ctx.State.Clear(slot, groupMaps)
	}
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark processes the rows that it has passed, and forwards the watermark.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if o.live != nil {
		return o.ctx.Output.Watermark(w)
	}
	return o.queue.Watermark(input, w, o.release, o.flush)
}

// DefersRows implements operator.RowDeferrer.
func (o *Operator) DefersRows() bool { return o.live == nil && !o.queue.AtEnd() }

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the buffered rows and the frames.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	if o.live != nil {
		return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
	}
	return o.queue.Snapshot(), nil
}

// EndOfInput processes the rows that were buffered until the end.
func (o *Operator) EndOfInput(int) error {
	if o.live != nil {
		return nil
	}
	return o.queue.End(o.release, o.flush)
}

// Close does nothing.
func (o *Operator) Close() error { return nil }
