package rank

import (
	"bytes"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// minCountedRows is the size from which the number of rows of a group is cached.
const minCountedRows = 64

// changeable is the range of a group's rows whose ranks a batch can change.
type changeable struct {
	after   []byte // the key after which the range starts; nil for the first row
	skipped int    // the number of rows before it
	rows    []entry
}

// changeable returns the selected rows that the listed rows can affect. Without a last rank, those are the rows from
// the lowest listed sort key on. Their ranks follow from the size of the group, if that is cached.
func (o *Operator) changeable(slot state.Slot, b *batch.Batch, listed []int32) (c changeable, err error) {
	group, _ := o.ctx.State.Key(slot)
	size, counted := o.sizes[string(group)]
	for i := 0; counted && i < len(listed); i++ {
		if o.key = o.order.Append(o.key[:0], b.Columns, int(listed[i])); i == 0 || bytes.Compare(o.key, c.after) < 0 {
			c.after = append(c.after[:0], o.key...)
		}
	}
	if c.rows, err = o.top(slot, c.after); counted {
		c.skipped = size - len(c.rows)
	}
	return c, err
}

// emitChanges emits the difference between a range before the batch and now.
func (o *Operator) emitChanges(slot state.Slot, before changeable) error {
	now, err := o.top(slot, before.after)
	if err != nil {
		return err
	}
	if o.config.Last == 0 && o.config.TTLMs == 0 {
		group, _ := o.ctx.State.Key(slot)
		if size := before.skipped + len(now); size >= minCountedRows {
			o.sizes[string(group)] = size
		} else {
			delete(o.sizes, string(group))
		}
	}
	return o.difference(before.rows, now, before.skipped)
}
