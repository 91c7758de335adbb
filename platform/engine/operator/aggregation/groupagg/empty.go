package groupagg

import (
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// keepsEmpty reports whether the operator maintains a global aggregate that also has a result without input rows.
func (c *Config) keepsEmpty() bool { return c.Always && !c.AtEnd }

// Woken emits the result of a global aggregate over no rows, unless the aggregate already has a result. The stored
// accumulators record that it has one, so the result is emitted exactly once across restarts.
func (o *Operator) Woken() error {
	if !o.config.keepsEmpty() || o.started {
		return nil
	}
	o.started = true
	slot, owned, err := o.globalSlot()
	if err != nil || !owned {
		return err
	}
	if _, stored := o.ctx.State.Get(slot, accumulators); stored {
		return nil
	}
	acc := o.ctx.State.Mutable(slot, accumulators, o.set.Width())
	if o.kept != nil {
		o.kept.Slots = []state.Slot{slot}
	}
	if err := o.set.Write(acc, o.rows.GroupMaps, 0, o.out, 0); err != nil {
		return err
	}
	o.out.EndChange(batch.NoTime, batch.Insert)
	return o.emit()
}

// Status implements operator.Async. The operator never waits.
func (o *Operator) Status() operator.Status { return operator.Status{} }

// globalSlot returns the slot of the only group of a global aggregate, whose key is TRUE, if this task owns it.
func (o *Operator) globalSlot() (slot state.Slot, owned bool, err error) {
	columns, err := o.ctx.Inputs[0].Project(o.ctx.Key[0]...)
	if err != nil {
		return slot, false, err
	}
	keyer, err := batch.NewKeyer(columns, o.ctx.Key[0])
	if err != nil {
		return slot, false, err
	}
	builder := batch.NewBuilder(columns)
	builder.Column(0).AppendBool(true)
	builder.EndRow(batch.NoTime)
	row := builder.Finish("", 0)
	defer row.Release()
	if err := keyer.Encode(row); err != nil {
		return slot, false, err
	}
	if group := int(key.Group(keyer.Hashes[0])); group < o.ctx.FirstGroup || group > o.ctx.LastGroup {
		return slot, false, nil
	}
	return o.ctx.State.Resolve(state.Keys{Bytes: keyer.Keys.Bytes, Offsets: keyer.Keys.Offsets}, keyer.Hashes, nil)[0], true, nil
}
