package changelognormalize

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// deleteRows is the size of the batches of deletes.
const deleteRows = 1024

// processWithTableKinds splits a batch at the rows that apply to the whole table.
func (o *Operator) processWithTableKinds(b *batch.Batch) error {
	defer b.Release()
	var rows []int32
	flush := func() error {
		if len(rows) == 0 {
			return nil
		}
		part := b.Retain().View()
		copy(part.Select(len(rows)), rows)
		rows = rows[:0]
		return o.process(part)
	}
	for i := range b.Len() {
		row := b.Row(i)
		if !frame.IsTableKind(b.Kind(row)) {
			rows = append(rows, int32(row))
			continue
		}
		if err := flush(); err != nil {
			return err
		}
		if err := o.applyTableKind(b.Kind(row), b.Time(row)); err != nil {
			return err
		}
	}
	return flush()
}

func (o *Operator) applyTableKind(kind batch.Kind, time int64) error {
	switch kept := o.marks; {
	case kind == frame.KindMark:
		o.marks = kept.next(o.ctx.Clock())
	case kind == frame.KindTruncate:
		return o.deleteExcept(nil, time)
	case kept != nil:
		o.marks = nil
		return o.deleteExcept(kept, time)
	default:
		o.ctx.Meter.Problem.Store(&operator.Problem{Micros: o.ctx.Clock(),
			Text: "a resync could not delete rows, because the operator's state was replaced while it ran; run weir pipeline resync again"})
	}
	return nil
}

// deleteExcept deletes the task's rows, except for the rows with one of the marks.
func (o *Operator) deleteExcept(kept marks, time int64) error {
	err := state.Each(o.ctx.State, o.ctx.Clock, func(slot state.Slot) error {
		if kept.take(o.ctx.State, slot) {
			return nil
		}
		if err := o.remove(slot, time); err != nil || o.out.Len() < deleteRows {
			return err
		}
		return operator.Flush(o.ctx.Output, o.out)
	})
	if err != nil {
		return err
	}
	return operator.Flush(o.ctx.Output, o.out)
}
