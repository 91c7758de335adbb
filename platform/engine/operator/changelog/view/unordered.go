package view

import (
	"fmt"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// If the changes of a key come from several tasks, its new row can arrive before the retraction of the old one. The
// operator then counts the key's rows in a second state, until one row or none is left. The first state always contains
// the newest row, so readers treat the view like any other with a key.

// overlapping is the ID of the state that contains a bag for each key whose changes do not add up to one row or none.
const overlapping state.ID = 1

// maxOverlap limits the rows in such a bag. Each upstream task has at most one current row per key, so any older rows
// are those whose retraction was lost to a state TTL.
const maxOverlap = jobgraph.MaxParallelism + 1

// merge applies changes that can be out of order.
func (o *Operator) merge(b *batch.Batch) error {
	for i, slot := range o.slots {
		row, change := b.Row(i), int64(1)
		if batch.TakesBack(b.Kind(row)) {
			change = -1
		}
		o.packed = o.format.Append(o.packed[:0], o.rest, row)
		was, overlapped := o.rowsOf(slot)
		if change < 0 && o.config.TTLMs > 0 && !inBag(was, o.packed) {
			continue // the row has expired
		}
		var err error
		if o.bag, err = appendBag(o.bag[:0], was, o.packed, change); err != nil {
			return fmt.Errorf("cannot read the rows of view %s: %w", o.config.Name, err)
		}
		if len(o.bag) > state.MaxValueBytes {
			err = o.put(slot, o.bag, b, row) // which rejects the row
		} else {
			err = o.store(slot, o.bag, overlapped)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rowsOf returns the rows of a key as a bag, and whether that bag is stored.
func (o *Operator) rowsOf(slot state.Slot) (bag []byte, overlapped bool) {
	if bag, overlapped = o.ctx.State.Get(slot, overlapping); overlapped {
		return bag, true
	}
	row, found := o.ctx.State.Get(slot, held)
	if !found {
		return nil, false
	}
	o.single = appendCount(o.single[:0], row, 1)
	return o.single, false
}

// store makes the newest row of a valid bag the row of its key, and stores the bag unless that row is all it contains.
func (o *Operator) store(slot state.Slot, bag []byte, overlapped bool) (err error) {
	var newest []byte
	rows, present, settled := 0, false, true
	for rest := bag; len(rest) > 0; rows++ {
		count, row, next, _ := cutBag(rest)
		if count > 0 {
			newest, present = row, true
		}
		rest, settled = next, rows == 0 && count == 1
	}
	if rows > maxOverlap {
		_, _, bag, _ = cutBag(bag)
	}
	if !settled {
		err = o.ctx.State.Put(slot, overlapping, bag)
	} else if overlapped {
		o.ctx.State.Clear(slot, overlapping)
	}
	if err == nil {
		err = o.set(slot, newest, present)
	}
	if err != nil {
		return fmt.Errorf("cannot store a row of view %s: %w", o.config.Name, err)
	}
	return nil
}
