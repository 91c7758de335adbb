// Package trigger fires windows for the window operators. Each row carries its window's time, which
// is the window's last millisecond. When the watermark passes that time, the window emits its
// result, its state is deleted, and further rows are late.
package trigger

import (
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// Millisecond is the resolution of event time in SQL. A watermark covers its whole millisecond.
const Millisecond = 1000

// firingsAtOnce is the number of due windows that are taken from the timers at a time.
const firingsAtOnce = 1024

// Clock fires the windows of an operator.
type Clock struct {
	*Watermark
	early   bool  // see Emit
	columns []int // the time of the window, by input
	firings []state.Firing
}

// New returns the clock of an operator with the given input columns. restored contains the
// operator's restored items.
func New(inputs []*schema.Schema, columns []string, restored []snapshot.Item) (*Clock, error) {
	w, err := NewWatermark(len(inputs), restored)
	if err != nil {
		return nil, err
	}
	c := &Clock{Watermark: w}
	for i, in := range inputs {
		at := in.Index(columns[i])
		if at < 0 {
			return nil, fmt.Errorf("window time column %q not found", columns[i])
		}
		c.columns = append(c.columns, at)
	}
	return c, nil
}

// Due returns the watermark at which the window of a row closes.
func (c *Clock) Due(input int, b *batch.Batch, row int) int64 {
	return b.Columns[c.columns[input]].IntAt(row) + Millisecond - 1
}

// Open returns the rows whose windows are still open, and drops the others as late. It takes
// ownership of b.
func (c *Clock) Open(ctx *operator.Context, input int, b *batch.Batch) (*batch.Batch, error) {
	late := 0
	for i := range b.Len() {
		if c.Expired(c.Due(input, b, b.Row(i))) {
			late++
		}
	}
	if late == 0 {
		return b, nil
	}
	kept := make([]int32, 0, b.Len()-late)
	for i := range b.Len() {
		if row := b.Row(i); !c.Expired(c.Due(input, b, row)) {
			kept = append(kept, int32(row))
		} else if err := ctx.DropLate(b, row); err != nil {
			b.Release()
			return nil, err
		}
	}
	v := b.View()
	copy(v.Select(len(kept)), kept)
	return v, nil
}

// DropLate drops some rows of b as late or, if the operator has an output for late rows, emits them there.
func DropLate(ctx *operator.Context, b *batch.Batch, rows []int32, hasOutput bool, output int) error {
	if !hasOutput {
		for _, row := range rows {
			if err := ctx.DropLate(b, int(row)); err != nil {
				return err
			}
		}
		return nil
	}
	if len(rows) == 0 {
		return nil
	}
	ctx.Meter.LateRecords.Add(uint64(len(rows)))
	late := b.Retain().View()
	copy(late.Select(len(rows)), rows)
	return ctx.Output.Emit(output, late)
}

// RejectNullTimes turns the rows without a time into dead letters, and returns the others. An outer join produces such
// rows, and no watermark determines their position. It takes ownership of b.
func (c *Clock) RejectNullTimes(ctx *operator.Context, input int, b *batch.Batch) (*batch.Batch, error) {
	times := &b.Columns[c.columns[input]]
	if !times.HasNulls() {
		return b, nil
	}
	kept := make([]int32, 0, b.Len())
	for i := range b.Len() {
		if row := b.Row(i); !times.Null(row) {
			kept = append(kept, int32(row))
		} else if err := ctx.Refuse("cannot sort by time: the row's time is null", b, row); err != nil {
			b.Release()
			return nil, err
		}
	}
	v := b.View()
	copy(v.Select(len(kept)), kept)
	return v, nil
}

// Arm schedules the window of a row in a slot.
func (c *Clock) Arm(s state.Backend, slot state.Slot, input int, b *batch.Batch, row int) {
	s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: c.Due(input, b, row)})
}

// ArmAll is Arm for rows of one slot, which usually share a window.
func (c *Clock) ArmAll(s state.Backend, slot state.Slot, input int, b *batch.Batch, rows []int32) {
	armed := int64(0)
	for i, row := range rows {
		if due := c.Due(input, b, int(row)); i == 0 || due != armed {
			armed = due
			s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: due})
		}
	}
}

// Advance handles an input's watermark. It calls close for each slot whose window has ended, in
// order, then calls flush, and forwards the watermark if it advanced. Without a clock, it only
// forwards the watermark.
func (c *Clock) Advance(ctx *operator.Context, input int, w element.Watermark, close func(state.Slot) error, flush func() error) error {
	return c.AdvanceTimers(ctx, input, w, func(f state.Firing) error { return close(f.Slot) }, flush)
}

// AdvanceTimers is like Advance, but passes each timer.
func (c *Clock) AdvanceTimers(ctx *operator.Context, input int, w element.Watermark, fire func(state.Firing) error, flush func() error) error {
	if c == nil {
		return ctx.Output.Watermark(w)
	}
	merged, moved := c.Update(input, w)
	if !moved {
		return nil
	}
	return c.Fire(ctx, merged, fire, flush)
}

// Fire is the part of AdvanceTimers that follows Update.
func (c *Clock) Fire(ctx *operator.Context, merged element.Watermark, fire func(state.Firing) error, flush func() error) error {
	for {
		c.firings = ctx.State.Due(state.EventTime, c.passed, firingsAtOnce, c.firings[:0])
		if len(c.firings) == 0 {
			break
		}
		for _, f := range c.firings {
			if err := fire(f); err != nil {
				return err
			}
		}
		state.MakeRoom(ctx.State)
	}
	if err := flush(); err != nil {
		return err
	}
	return ctx.Output.Watermark(merged)
}

// Snapshot captures the operator's state, and the watermark if there is a clock.
func (c *Clock) Snapshot(ctx *operator.Context) operator.Snapshot {
	s := operator.Snapshot{Keyed: ctx.State.Freeze()}
	if c != nil {
		s.Items = []snapshot.Item{c.Item(ctx.Task)}
	}
	return s
}
