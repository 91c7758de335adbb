package groupagg

import (
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// armUpdating schedules the windows of a batch if windows have several results. The changes of a window that has not fired
// yet are not emitted.
func (o *Operator) armUpdating(b *batch.Batch) {
	o.hidden = o.hidden[:0]
	for g, slot := range o.table.Slots {
		visible := o.clock.ArmUpdating(o.ctx.State, slot, b, b.Row(int(o.table.First[g])))
		if o.hidden = append(o.hidden, !visible); !visible {
			o.had[g] = false
		}
	}
}

// fireUpdating emits the first result of a window, or deletes a window whose allowed lateness has passed.
func (o *Operator) fireUpdating(f state.Firing) error {
	if f.Timer.Name == trigger.ExpiryTimer {
		o.clearGroup(f.Slot)
		return nil
	}
	if acc, ok := o.ctx.State.Get(f.Slot, accumulators); !ok || aggfunc.Count(acc) <= 0 {
		return nil
	}
	if err := o.writeGroup(f.Slot); err != nil {
		return err
	}
	if o.out.Full() {
		return o.emit()
	}
	return nil
}
