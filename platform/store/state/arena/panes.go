package arena

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/store/state"
)

// panes is a state of form InPanes. Each pane has its own index and its own blocks of rows, so it is read sequentially and
// dropped by freeing its blocks.
type panes struct {
	of     *Backend
	id     state.ID
	width  int
	memory state.PaneMemory
	blocks []paneBlock // by number, as in memory
	spare  []uint32    // numbers of the freed blocks
	pools  panePools

	byStart map[int64]*pane
	starts  []int64 // sorted
	recent  [recentPanes]*pane
	floor   int64
	rows    int
	held    int64 // bytes of blocks and indexes

	changed []uint32 // blocks with rows that changed in the current generation
	sweep   []sweptBlock
	born    int // blocks created since the last Advance
	union   paneUnion
}

// pane holds the rows of one pane. A row's number consists of its block number and its index in the block.
type pane struct {
	start  int64
	index  []uint64 // tag (upper 32 bits) | row + 1; 0 is free
	count  int
	bytes  int64    // of keys and values
	blocks []uint32 // all but the last are full
	apart  bool     // some rows have keys or values in cells
}

// recentPanes is the number of panes that are found without a map lookup. Rows arrive out of order near pane boundaries.
const recentPanes = 8

var errNoPanes = errors.New("this operation requires window state")

// Panes returns a state of form InPanes.
func (b *Backend) Panes(id state.ID) (state.Panes, error) {
	if int(id) >= len(b.states) || b.states[id].panes == nil {
		return nil, fmt.Errorf("cannot open the window panes of state %d: %w", id, errNoPanes)
	}
	return b.states[id].panes, nil
}

func newPanes(b *Backend, id state.ID, d state.Descriptor) (*panes, error) {
	width := d.Width
	if d.TTLOn != state.TTLNever {
		return nil, errors.New("window state does not support a TTL, because it is removed when its window ends")
	}
	if width < 0 || width%8 != 0 || width > state.MaxPaneWidth {
		return nil, fmt.Errorf("invalid value size of %d bytes: expected a multiple of 8 up to %d", width, state.MaxPaneWidth)
	}
	p := &panes{of: b, id: id, width: width, byStart: map[int64]*pane{}, floor: math.MinInt64}
	p.memory.Stride = state.PaneHead + width
	p.memory.LongKey = p.longKey
	p.pools.from, p.pools.stride = b.from, p.memory.Stride
	return p, nil
}

func (p *panes) Memory() *state.PaneMemory { return &p.memory }

func (p *panes) Floor() int64 { return p.floor }

// Rows finds or creates rows and marks them as changed.
func (p *panes) Rows(starts []int64, keys state.Keys, hashes []uint64, out []state.Row) []state.Row {
	p.of.endLoading()
	p.of.settle()
	n := len(hashes)
	if cap(out) < n {
		out = make([]state.Row, n)
	}
	out, starts = out[:n], starts[:n]
	offsets := keys.Offsets[:n+1]
	now := p.of.now.number
	var in *pane
	for from := 0; from < n; from += rowsAhead {
		to := min(from+rowsAhead, n)
		// Look up the index slots first, and then the rows. The loads within a pass are independent, so the CPU overlaps their
		// cache misses.
		for i := from; i < to; i++ {
			if in == nil || in.start != starts[i] {
				in = p.pane(starts[i])
			}
			tag, mask := tagOf(hashes[i]), uint32(len(in.index)-1)
			at := tag & mask
			e := in.index[at]
			for e != 0 && uint32(e>>32) != tag {
				at = (at + 1) & mask
				e = in.index[at]
			}
			out[i] = state.Row(uint32(e) - 1) // noRow if the slot is free
		}
		for i := from; i < to; i++ {
			r, hash, key := out[i], hashes[i], keys.Bytes[offsets[i]:offsets[i+1]]
			if r == noRow || !p.isKey(r, hash, key) {
				r = p.rowOf(p.pane(starts[i]), hash, key)
				out[i] = r
			}
			b := &p.blocks[r>>state.PaneBlockBits] // change, inlined by hand
			if b.generation != now {
				p.own(uint32(r >> state.PaneBlockBits))
			}
			place := r & (state.PaneBlockRows - 1)
			b.changed[place>>6] |= 1 << (place & 63)
		}
	}
	return out
}

// rowsAhead is the number of rows that are looked up together.
const rowsAhead = 128

// noRow is the row of an empty index slot, because a slot stores the row number plus one.
const noRow = ^state.Row(0)

// rowOf finds or creates a row.
func (p *panes) rowOf(in *pane, hash uint64, key []byte) state.Row {
	if r, known := p.find(in, hash, key); known {
		return r
	}
	return p.add(in, hash, key)
}

// Change marks rows as changed.
func (p *panes) Change(rows []state.Row) {
	p.of.settle()
	for _, r := range rows {
		p.change(r)
	}
}

// pane finds or creates a pane.
func (p *panes) pane(start int64) *pane {
	recent := &p.recent[uint64(start)*0x9e3779b97f4a7c15>>61]
	if *recent != nil && (*recent).start == start {
		return *recent
	}
	in := p.byStart[start]
	if in == nil {
		if start < p.floor {
			panic(fmt.Sprintf("arena: pane %d of state %s was requested, but the oldest retained pane is %d", start, p.of.states[p.id].Name, p.floor))
		}
		in = &pane{start: start, index: p.pools.takeIndex(leastPaneIndex)}
		p.held += int64(len(in.index)) * 8
		p.byStart[start] = in
		at, _ := slices.BinarySearch(p.starts, start)
		p.starts = slices.Insert(p.starts, at, start)
	}
	*recent = in
	return in
}

func (p *panes) find(in *pane, hash uint64, key []byte) (state.Row, bool) {
	tag, mask := tagOf(hash), uint32(len(in.index)-1)
	for i := tag & mask; ; i = (i + 1) & mask {
		e := in.index[i]
		if e == 0 {
			return 0, false
		}
		if uint32(e>>32) == tag {
			if r := state.Row(uint32(e) - 1); p.isKey(r, hash, key) {
				return r, true
			}
		}
	}
}

func (p *panes) row(r state.Row) []byte {
	at := int(r&(state.PaneBlockRows-1)) * p.memory.Stride
	return p.memory.Blocks[r>>state.PaneBlockBits][at : at+p.memory.Stride]
}

func (p *panes) isKey(r state.Row, hash uint64, key []byte) bool {
	row := p.row(r)
	if binary.LittleEndian.Uint64(row) != hash || binary.LittleEndian.Uint32(row[12:]) != uint32(len(key)) {
		return false
	}
	if len(key) <= state.PaneInlineKey {
		return isShortKey(row[state.PaneKeyAt:state.PaneHead], key)
	}
	return bytes.Equal(p.longKey(r), key)
}

// isShortKey compares a key with an inline key of the same length. It compares words, because a call to compare bytes would
// take longer than all other work for a row.
func isShortKey(inline, key []byte) bool {
	n := len(key)
	if n < 8 {
		return string(inline[:n]) == string(key)
	}
	if binary.LittleEndian.Uint64(inline) != binary.LittleEndian.Uint64(key) ||
		binary.LittleEndian.Uint64(inline[n-8:]) != binary.LittleEndian.Uint64(key[n-8:]) {
		return false
	}
	return n <= 16 || binary.LittleEndian.Uint64(inline[8:]) == binary.LittleEndian.Uint64(key[8:])
}

const leastPaneIndex = 32

// add creates the row for a new key.
func (p *panes) add(in *pane, hash uint64, key []byte) state.Row {
	if in.count >= len(in.index)/4*3 {
		p.growIndex(in)
	}
	at := in.count % state.PaneBlockRows
	if at == 0 {
		in.blocks = append(in.blocks, p.newBlock(in))
	}
	number := in.blocks[len(in.blocks)-1]
	if at == p.blocks[number].room {
		p.growBlock(number)
	}
	r := state.Row(number<<state.PaneBlockBits | uint32(at))
	row := p.row(r)
	clear(row)
	binary.LittleEndian.PutUint64(row, hash)
	binary.LittleEndian.PutUint32(row[12:], uint32(len(key)))
	if len(key) <= state.PaneInlineKey {
		copy(row[state.PaneKeyAt:], key)
	} else {
		binary.LittleEndian.PutUint32(row[state.PaneKeyAt:], uint32(p.newCell(key)))
		in.apart = true
	}
	in.count++
	p.rows++
	p.grows(in, len(key)+p.width)
	insertPaneRow(in.index, tagOf(hash), r)
	return r
}

func insertPaneRow(index []uint64, tag uint32, r state.Row) {
	mask := uint32(len(index) - 1)
	i := tag & mask
	for index[i] != 0 {
		i = (i + 1) & mask
	}
	index[i] = uint64(tag)<<32 | uint64(r+1)
}

// growIndex doubles an index. It reads only the index, not the rows.
func (p *panes) growIndex(in *pane) {
	old := in.index
	in.index = p.pools.takeIndex(2 * len(old))
	for _, e := range old {
		if e != 0 {
			insertPaneRow(in.index, uint32(e>>32), state.Row(uint32(e)-1))
		}
	}
	p.held += int64(len(old)) * 8
	p.pools.giveIndex(old)
}

// newCell allocates a cell for a key that is not inline, or for a framed value. The layout is that of a Single state without a TTL.
func (p *panes) newCell(b []byte) ref {
	r := p.of.mem.take(singleHead + len(b))
	c := p.of.mem.cell(r)
	setCell(c, p.of.now.number, len(b))
	copy(c[singleHead:], b)
	return r
}

func paneCell(chunks [][]byte, r ref) []byte {
	c := cellIn(chunks, r)
	end := singleHead + cellLength(c)
	return c[singleHead:end:end]
}

func (p *panes) longKey(r state.Row) []byte {
	return paneCell(p.of.mem.chunks, ref(binary.LittleEndian.Uint32(p.row(r)[state.PaneKeyAt:])))
}

// framedOf returns the cell of a row's framed value.
func framedOf(row []byte) ref { return ref(binary.LittleEndian.Uint32(row[8:])) }

// Framed returns a row's variable-length value.
func (p *panes) Framed(r state.Row) []byte {
	if c := framedOf(p.row(r)); c != 0 {
		return paneCell(p.of.mem.chunks, c)
	}
	return nil
}

// PutFramed sets a row's variable-length value.
func (p *panes) PutFramed(r state.Row, value []byte) error {
	if len(value) > state.MaxValueBytes-p.width {
		return tooLarge(p.of.states[p.id].Name, len(value))
	}
	p.change(r)
	p.setFramed(r, value)
	return nil
}

func (p *panes) setFramed(r state.Row, value []byte) {
	row, mem, in := p.row(r), p.of.mem, p.blocks[r>>state.PaneBlockBits].in
	old := framedOf(row)
	if old != 0 {
		c := mem.cell(old)
		p.grows(in, len(value)-cellLength(c))
		need, room := singleHead+len(value), mem.capacity(old)
		if cellGeneration(c) == p.of.now.number && len(value) > 0 && need <= room && room <= 4*need {
			copy(c[singleHead:], value)
			setCell(c, p.of.now.number, len(value))
			return
		}
	} else {
		p.grows(in, len(value))
	}
	var next ref
	if len(value) > 0 {
		next = p.newCell(value) // before the old cell is freed, because value can alias it
		in.apart = true
	}
	binary.LittleEndian.PutUint32(row[8:], uint32(next))
	if old != 0 {
		p.dropCell(old)
	}
}

func (p *panes) grows(in *pane, bytes int) {
	in.bytes += int64(bytes)
	p.of.stats.StateBytes += int64(bytes)
}

// dropCell frees a cell. An unreleased generation can reference any cell that was not written in the current generation.
func (p *panes) dropCell(r ref) {
	if n := len(p.of.frozen); n > 0 && cellGeneration(p.of.mem.cell(r)) != p.of.now.number {
		p.of.frozen[n-1].replaced = append(p.of.frozen[n-1].replaced, r)
		return
	}
	p.of.mem.give(r)
}

// Starts lists the start times of panes.
func (p *panes) Starts(from, to int64, out []int64) []int64 {
	first, _ := slices.BinarySearch(p.starts, from)
	last, _ := slices.BinarySearch(p.starts, to)
	if first >= last {
		return out
	}
	return append(out, p.starts[first:last]...)
}

// Drop removes panes, one block at a time.
func (p *panes) Drop(below int64) {
	if below <= p.floor {
		return
	}
	p.floor = below
	n, _ := slices.BinarySearch(p.starts, below)
	if n == 0 {
		return
	}
	p.of.settle()
	for _, start := range p.starts[:n] {
		in := p.byStart[start]
		delete(p.byStart, start)
		left := in.count
		for _, number := range in.blocks {
			p.dropBlock(number, min(left, state.PaneBlockRows), in.apart)
			left -= state.PaneBlockRows
		}
		p.rows -= in.count
		p.of.stats.StateBytes -= in.bytes
		p.held -= int64(len(in.index)) * 8
		p.pools.giveIndex(in.index)
	}
	p.starts = slices.Delete(p.starts, 0, n)
	p.recent = [recentPanes]*pane{}
}
