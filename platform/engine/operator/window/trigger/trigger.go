// Package trigger is what operators over windows have in common. A row carries the
// time of its window, the last millisecond that belongs to it: once the watermark has
// passed that, the window closes, its result is given and its state forgotten, and
// what comes later is late. The package must not know what is computed of a window.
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

// Millisecond is the grain of event time in SQL: a watermark covers all of its own.
const Millisecond = 1000

// firingsAtOnce is how many windows are taken out of the timers in one go.
const firingsAtOnce = 1024

// Clock closes the windows of an operator.
type Clock struct {
	*Watermark
	columns []int // the time of the window, by input
	firings []state.Firing
}

// New makes the clock of an operator whose inputs have such columns; restored are the
// operator's items.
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

// due is when the window of a row closes.
func (c *Clock) due(input int, b *batch.Batch, row int) int64 {
	return b.Columns[c.columns[input]].IntAt(row) + Millisecond - 1
}

// Open leaves the rows whose windows are open, and counts the others. It takes b over.
func (c *Clock) Open(input int, b *batch.Batch) (open *batch.Batch, late int) {
	for i := range b.Len() {
		if c.due(input, b, b.Row(i)) <= c.passed {
			late++
		}
	}
	if late == 0 {
		return b, 0
	}
	v := b.View()
	kept := make([]int32, 0, b.Len()-late)
	for i := range b.Len() {
		if row := b.Row(i); c.due(input, b, row) > c.passed {
			kept = append(kept, int32(row))
		}
	}
	copy(v.Select(len(kept)), kept)
	return v, late
}

// Arm has the window of a row, which stands in a slot, close in its time.
func (c *Clock) Arm(s state.Backend, slot state.Slot, input int, b *batch.Batch, row int) {
	s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: c.due(input, b, row)})
}

// ArmAll is Arm for rows that stand in one slot, and mostly belong to one window.
func (c *Clock) ArmAll(s state.Backend, slot state.Slot, input int, b *batch.Batch, rows []int32) {
	armed := int64(0)
	for i, row := range rows {
		if due := c.due(input, b, int(row)); i == 0 || due != armed {
			armed = due
			s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: due})
		}
	}
}

// Advance takes an input's watermark. It calls close for every slot whose window has
// ended, in the order of their ends, then flush, and passes the watermark on, if it
// moved. Without a clock no window ends, and the watermark of the only input passes.
func (c *Clock) Advance(ctx *operator.Context, input int, w element.Watermark, close func(state.Slot) error, flush func() error) error {
	if c == nil {
		return ctx.Output.Watermark(w)
	}
	merged, moved := c.Update(input, w)
	if !moved {
		return nil
	}
	for {
		c.firings = ctx.State.Due(state.EventTime, c.passed, firingsAtOnce, c.firings[:0])
		if len(c.firings) == 0 {
			break
		}
		for _, f := range c.firings {
			if err := close(f.Slot); err != nil {
				return err
			}
		}
	}
	if err := flush(); err != nil {
		return err
	}
	return ctx.Output.Watermark(merged)
}

// Snapshot freezes the operator's state, with the watermark if there is a clock.
func (c *Clock) Snapshot(ctx *operator.Context) operator.Snapshot {
	s := operator.Snapshot{Keyed: ctx.State.Freeze()}
	if c != nil {
		s.Items = []snapshot.Item{c.Item(ctx.Task)}
	}
	return s
}
