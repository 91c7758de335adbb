package equijoin

import (
	"slices"

	"github.com/weirstream/weir/platform/store/state"
)

// closeWindow joins all rows of a window that has ended, and deletes them.
func (o *Operator) closeWindow(slot state.Slot) error {
	if err := o.eachRow(slot, 0, o.closeLeft); err != nil {
		return err
	}
	if o.config.keeps(1) {
		if err := o.eachRow(slot, 1, o.closeRight); err != nil {
			return err
		}
	}
	for i := range o.sides {
		o.ctx.State.Clear(slot, o.sides[i].id)
	}
	return nil
}

func (o *Operator) eachRow(slot state.Slot, side int, visit func(state.Slot, *stored) error) error {
	p := &o.pagers[side]
	p.begin(o.ctx.State, slot, o.sides[side].id, nil)
	for page := p.next(); len(page) > 0; page = p.next() {
		for i := range page {
			if err := visit(slot, &page[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// closeLeft emits a left row with its partners, and marks them as matched if the join preserves right rows.
func (o *Operator) closeLeft(slot state.Slot, e *stored) error {
	matched := false
	if !o.nullRow(0, e.row) {
		err := o.eachPartner(0, slot, e.row, func(partner *stored) error {
			if matched = true; o.config.leftOnly() || e.count <= 0 {
				return nil
			}
			if o.config.keeps(1) && partner.matches == 0 {
				partner.matches = 1
				if err := o.sides[1].write(o.ctx.State, slot, partner); err != nil {
					return err
				}
			}
			return o.repeat(e.row, partner.row, e.count*partner.count)
		})
		if err != nil {
			return err
		}
	}
	if o.config.leftOnly() && matched == (o.config.Join == Semi) || !o.config.leftOnly() && !matched && o.config.keeps(0) {
		return o.repeat(e.row, nil, e.count)
	}
	return nil
}

// closeRight emits a right row if it has no partner.
func (o *Operator) closeRight(_ state.Slot, e *stored) error {
	if e.matches != 0 {
		return nil
	}
	return o.repeat(nil, e.row, e.count)
}

func (o *Operator) repeat(l, r []byte, times int64) error {
	for range times {
		if err := o.emit(l, r, 1); err != nil {
			return err
		}
	}
	return nil
}

// nullRow is nullKey of a packed row.
func (o *Operator) nullRow(input int, row []byte) bool {
	return slices.ContainsFunc(o.sides[input].keys, func(c int) bool { return row[c>>3]&(1<<(c&7)) == 0 })
}
