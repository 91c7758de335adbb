package arena

import (
	"bytes"
	"iter"

	"github.com/weirstream/weir/platform/store/state"
)

// pageScan is the state of a ScanPage call. Its function is created once, so that a scan does not allocate.
type pageScan struct {
	each  func(entryItem) bool
	slot  uint32
	d     *stateOf
	after []byte
	left  int
	page  []state.Element
}

// ScanPage appends entries in order of their keys.
func (b *Backend) ScanPage(s state.Slot, id state.ID, after []byte, limit int, page []state.Element) []state.Element {
	if limit <= 0 || *b.slots.cell(uint32(s), id) == 0 {
		return page
	}
	if c := b.Collection(s, id); c != nil {
		return appendPage(page, c, after, limit)
	}
	p := &b.scan
	p.slot, p.d, p.after, p.left, p.page = uint32(s), &b.states[id], after, limit, page
	b.ascend(p.slot, id, after, p.each)
	page, p.page, p.after = p.page, nil, nil
	return page
}

func (b *Backend) toPage(item entryItem) bool {
	p := &b.scan
	if item.slot != p.slot {
		return false
	}
	c := b.mem.cell(item.cell)
	key := entryKey(c)
	if b.expired(p.d, entryHead, item.cell) || p.after != nil && bytes.Equal(key, p.after) {
		return true
	}
	p.page = append(p.page, state.Element{Key: key, Value: entryValue(c)})
	p.left--
	return p.left > 0
}

// Scan yields entries in order of their keys.
func (b *Backend) Scan(s state.Slot, id state.ID, after []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func([]byte, []byte) bool) {
		if *b.slots.cell(uint32(s), id) == 0 {
			return
		}
		if c := b.Collection(s, id); c != nil {
			for e := range entriesOf(c, after) {
				if !yield(e.Sub, e.Value) {
					return
				}
			}
			return
		}
		d := &b.states[id]
		b.ascend(uint32(s), id, after, func(item entryItem) bool {
			if item.slot != uint32(s) {
				return false
			}
			c := b.mem.cell(item.cell)
			key := entryKey(c)
			if b.expired(d, entryHead, item.cell) || after != nil && bytes.Equal(key, after) {
				return true
			}
			return yield(key, entryValue(c))
		})
	}
}
