package groupagg

import (
	"fmt"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// arm sets the timers that close the windows of a batch's groups.
func (o *Operator) arm(b *batch.Batch) {
	for g, slot := range o.table.Slots {
		o.clock.Arm(o.ctx.State, slot, 0, b, b.Row(int(o.table.First[g])))
	}
}

// emitNewGroups emits the groups that a batch has created.
func (o *Operator) emitNewGroups(b *batch.Batch) error {
	for g, had := range o.had {
		if had {
			continue
		}
		if err := o.writeResult(b, uint32(g), o.rows.GroupMaps); err != nil {
			return err
		}
		o.out.EndRow(batch.NoTime)
	}
	return o.emit()
}

// closeGroup emits the result of a group whose window or input has ended, and deletes the group.
func (o *Operator) closeGroup(slot state.Slot) error {
	if o.config.Immediate {
		o.clearGroup(slot)
		return nil
	}
	if o.config.AtEnd || o.config.Changes || o.set.Folds() {
		acc, any := o.ctx.State.Get(slot, accumulators)
		if !any && o.rows.Values != nil { // the slot belongs to a distinct value, not a group
			o.ctx.State.Clear(slot, o.rows.Values.ID)
		}
		if !any || aggfunc.Count(acc) <= 0 {
			o.clearGroup(slot)
			return nil // all its rows were retracted
		}
	}
	if err := o.writeGroup(slot); err != nil {
		return err
	}
	o.clearGroup(slot)
	if o.out.Full() {
		return o.emit()
	}
	return nil
}

// writeGroup appends the result of a stored group.
func (o *Operator) writeGroup(slot state.Slot) error {
	encoded, _ := o.ctx.State.Key(slot)
	o.keyRows.Reset()
	if err := key.Decode(encoded, o.keyRows); err != nil {
		return fmt.Errorf("cannot read a window key: %w", err)
	}
	columns := o.keyRows.Columns()[o.config.Hidden:]
	for i := range columns {
		o.out.Column(i).AppendFrom(&columns[i], 0)
	}
	if o.set.Extended() {
		o.extend(slot)
	}
	acc := o.ctx.State.Mutable(slot, accumulators, o.set.Width())
	if o.kept != nil {
		o.kept.Slots = []state.Slot{slot}
	}
	if err := o.set.Write(acc, o.rows.GroupMaps, 0, o.out, len(columns)); err != nil {
		return err
	}
	o.out.EndRow(batch.NoTime)
	return nil
}

func (o *Operator) clearGroup(slot state.Slot) {
	if o.kept != nil {
		o.kept.Slots = []state.Slot{slot}
		o.kept.Clear(0)
	}
	o.ctx.State.Clear(slot, accumulators)
}
