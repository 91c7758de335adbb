package rank

import (
	"bytes"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// difference emits the rows that leave and enter the selected ranks. Both lists omit the first skipped rows.
func (o *Operator) difference(before, after []entry, skipped int) error {
	from := max(int(o.config.First-1), skipped)
	before, after = before[min(from-skipped, len(before)):], after[min(from-skipped, len(after)):]
	if o.config.Number != "" {
		for i := range max(len(before), len(after)) {
			if i < len(before) && i < len(after) && bytes.Equal(before[i].row, after[i].row) {
				continue
			}
			if i < len(before) {
				if err := o.emit(before[i].row, from+i+1, batch.Delete); err != nil {
					return err
				}
			}
			if i < len(after) {
				if err := o.emit(after[i].row, from+i+1, batch.Insert); err != nil {
					return err
				}
			}
		}
		return nil
	}
	// Emit deletes first, because in a top-1 query the inserted row replaces the deleted one.
	if err := o.only(before, after, batch.Delete); err != nil {
		return err
	}
	return o.only(after, before, batch.Insert)
}

// forwardDelete emits the last of the listed rows if it is a retraction that leaves its group empty.
func (o *Operator) forwardDelete(b *batch.Batch, slot state.Slot, listed []int32) error {
	last := int(listed[len(listed)-1])
	if !batch.TakesBack(b.Kind(last)) {
		return nil
	}
	if remaining, err := o.top(slot, nil); err != nil || len(remaining) > 0 {
		return err
	}
	o.row = o.format.Append(o.row[:0], b.Columns, last)
	retractions := 0
	for _, row := range listed {
		if batch.TakesBack(b.Kind(int(row))) {
			retractions++
		}
	}
	if 2*retractions <= len(listed) && o.config.TTLMs == 0 { // the row came and went, and a delete alone would claim that it existed before
		if err := o.emit(o.row, 1, batch.Insert); err != nil {
			return err
		}
	}
	return o.emit(o.row, 1, batch.Delete)
}

// only emits the entries that are not in others. Both lists are sorted by key.
func (o *Operator) only(entries, others []entry, kind batch.Kind) error {
	for _, e := range entries {
		for len(others) > 0 && bytes.Compare(others[0].key, e.key) < 0 {
			others = others[1:]
		}
		if len(others) > 0 && bytes.Equal(others[0].key, e.key) {
			continue
		}
		if err := o.emit(e.row, 0, kind); err != nil {
			return err
		}
	}
	return nil
}
