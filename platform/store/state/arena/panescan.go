package arena

import "github.com/weirstream/weir/platform/store/state"

// paneUnion numbers the keys of several panes. It is kept for the next Scan.
type paneUnion struct {
	index []uint64    // tag (upper 32 bits) | number + 1
	first []state.Row // by number: the row in which the key first occurred
	rows  []state.Row
	keys  []uint32
}

// Scan reads panes.
func (p *panes) Scan(starts []int64, visit func(int64, []state.Row, []uint32) error) error {
	p.of.endLoading()
	u := &p.union
	if cap(u.rows) == 0 {
		u.rows, u.keys = make([]state.Row, state.PaneBlockRows), make([]uint32, state.PaneBlockRows)
	}
	some, most := 0, 0
	for _, start := range starts {
		if in := p.byStart[start]; in != nil {
			some, most = some+1, max(most, in.count)
		}
	}
	if some > 1 {
		u.begin(most)
	}
	number := uint32(0)
	for _, start := range starts {
		in := p.byStart[start]
		if in == nil {
			continue
		}
		left := in.count
		for _, block := range in.blocks {
			n := min(left, state.PaneBlockRows)
			left -= n
			rows, keys := u.rows[:n], u.keys[:n]
			for i := range rows {
				rows[i] = state.Row(block<<state.PaneBlockBits | uint32(i))
			}
			if some > 1 {
				p.number(rows, keys)
			} else {
				for i := range keys {
					keys[i] = number
					number++
				}
			}
			if err := visit(start, rows, keys); err != nil {
				return err
			}
		}
	}
	return nil
}

// begin clears the index and sizes it for the given number of keys.
func (u *paneUnion) begin(keys int) {
	length := leastPaneIndex
	for length/4*3 <= keys {
		length *= 2
	}
	if len(u.index) < length || len(u.index) > 8*length {
		u.index = make([]uint64, length)
	} else {
		clear(u.index)
	}
	u.first = u.first[:0]
}

// number numbers the keys of a pane's next rows, which are all distinct. Like Rows, it looks up the index slots first, and then their rows.
func (p *panes) number(rows []state.Row, keys []uint32) {
	u := &p.union
	mask := uint32(len(u.index) - 1)
	for i, r := range rows {
		tag := tagOf(p.memory.Hash(r))
		at := tag & mask
		e := u.index[at]
		for e != 0 && uint32(e>>32) != tag {
			at = (at + 1) & mask
			e = u.index[at]
		}
		keys[i] = uint32(e) - 1 // noKey if the slot is free
	}
	for i, r := range rows {
		if n := keys[i]; n == noKey || !p.isKey(u.first[n], p.memory.Hash(r), p.memory.Key(r)) {
			keys[i] = p.numberOf(r)
		}
	}
}

// noKey is the number of an empty index slot, because a slot stores the number plus one.
const noKey = ^uint32(0)

// numberOf finds or assigns the number of a row's key.
func (p *panes) numberOf(r state.Row) uint32 {
	u := &p.union
	hash := p.memory.Hash(r)
	tag, mask := tagOf(hash), uint32(len(u.index)-1)
	at := tag & mask
	for ; u.index[at] != 0; at = (at + 1) & mask {
		e := u.index[at]
		if n := uint32(e) - 1; uint32(e>>32) == tag && p.isKey(u.first[n], hash, p.memory.Key(r)) {
			return n
		}
	}
	n := uint32(len(u.first))
	u.first = append(u.first, r)
	u.index[at] = uint64(tag)<<32 | uint64(n+1)
	if len(u.first) >= len(u.index)/4*3 {
		u.grow()
	}
	return n
}

func (u *paneUnion) grow() {
	old := u.index
	u.index = make([]uint64, 2*len(old))
	for _, e := range old {
		if e != 0 {
			insertPaneRow(u.index, uint32(e>>32), state.Row(uint32(e)-1))
		}
	}
}
