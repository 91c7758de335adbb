package arena

import (
	"encoding/binary"
	"math/bits"

	"github.com/weirstream/weir/platform/store/state"
)

// paneBlock holds up to PaneBlockRows rows of a pane. Its bytes are modified in place while they belong to the current
// generation. Bytes that an unreleased generation references are copied first.
type paneBlock struct {
	in         *pane // nil if the block is unused
	generation uint32
	listed     uint32 // the generation in which it was added to panes.changed
	room       int    // capacity in rows
	changed    [state.PaneBlockRows / 64]uint64
}

// change marks a row that is about to be written.
func (p *panes) change(r state.Row) {
	b := &p.blocks[r>>state.PaneBlockBits]
	if b.generation != p.of.now.number {
		p.own(uint32(r >> state.PaneBlockBits))
	}
	at := r & (state.PaneBlockRows - 1)
	b.changed[at>>6] |= 1 << (at & 63)
}

// own moves a block to the current generation.
func (p *panes) own(number uint32) {
	b := &p.blocks[number]
	if after := p.shownBy(b); after != 0 {
		old := p.memory.Blocks[number]
		p.memory.Blocks[number] = p.pools.take(b.room)
		copy(p.memory.Blocks[number], old)
		p.sweep = append(p.sweep, sweptBlock{bytes: old, room: b.room, after: after})
		p.held += int64(len(old))
	}
	b.generation, b.changed = p.of.now.number, [len(b.changed)]uint64{}
	if b.listed != p.of.now.number {
		b.listed = p.of.now.number
		p.changed = append(p.changed, number)
	}
}

// shownBy returns the unreleased generation that references a block's bytes, or 0 if there is none.
func (p *panes) shownBy(b *paneBlock) uint32 {
	if n := len(p.of.frozen); n > 0 && b.generation != 0 && p.of.frozen[n-1].generation.number == b.generation {
		return b.generation
	}
	return 0
}

func (p *panes) newBlock(in *pane) uint32 {
	var number uint32
	if n := len(p.spare); n > 0 {
		number = p.spare[n-1]
		p.spare = p.spare[:n-1]
	} else {
		if len(p.blocks) == maxPaneBlocks {
			panic("arena: more than 4 million pane blocks in one task") // 2 GB, even with one row per block
		}
		number = uint32(len(p.blocks))
		p.blocks = append(p.blocks, paneBlock{})
		p.memory.Blocks = append(p.memory.Blocks, nil)
	}
	p.blocks[number].in = in
	p.born++
	return number
}

const maxPaneBlocks = 1 << (32 - state.PaneBlockBits)

// growBlock increases the capacity of a block. Blocks start small because most panes of a short slice have few rows.
func (p *panes) growBlock(number uint32) {
	b := &p.blocks[number]
	old, room := p.memory.Blocks[number], b.room
	b.room = paneRooms[0]
	for _, larger := range paneRooms {
		if larger > room {
			b.room = larger
			break
		}
	}
	next := p.pools.take(b.room)
	copy(next, old)
	p.memory.Blocks[number] = next
	p.held += int64(len(next))
	if old != nil {
		p.giveBytes(old, room, p.shownBy(b))
	}
}

// sweptBlock holds bytes until the generation that references them is released. The cells of its rows are freed too, a bounded
// number at a time.
type sweptBlock struct {
	bytes []byte
	room  int
	rows  int    // with cells to free
	after uint32 // the generation; 0 if there is none
}

func (p *panes) giveBytes(b []byte, room int, after uint32) {
	if after != 0 {
		p.sweep = append(p.sweep, sweptBlock{bytes: b, room: room, after: after})
		return
	}
	p.held -= int64(len(b))
	p.pools.give(b, room)
}

func (p *panes) dropBlock(number uint32, rows int, apart bool) {
	b := &p.blocks[number]
	if apart {
		// A generation can reference the cells of a row even if it has another copy of the row's bytes.
		after := uint32(0)
		if n := len(p.of.frozen); n > 0 {
			after = p.of.frozen[n-1].generation.number
		}
		p.sweep = append(p.sweep, sweptBlock{p.memory.Blocks[number], b.room, rows, after})
	} else {
		p.giveBytes(p.memory.Blocks[number], b.room, p.shownBy(b))
	}
	p.memory.Blocks[number] = nil
	*b = paneBlock{listed: b.listed}
	p.spare = append(p.spare, number)
}

// sweptAtOnce is the number of rows with cells that an Advance frees, plus twice the maximum rows of each block created since the last one.
const sweptAtOnce = 4096

// clean frees the memory that no generation references anymore.
func (p *panes) clean() {
	left := sweptAtOnce + 2*state.PaneBlockRows*p.born
	p.born = 0
	n := 0
	for ; n < len(p.sweep) && left > 0; n++ {
		s := &p.sweep[n]
		if f := p.of.frozen; s.after != 0 && len(f) > 0 && f[0].generation.number <= s.after {
			break
		}
		for i := range s.rows {
			row := s.bytes[i*p.memory.Stride:]
			if binary.LittleEndian.Uint32(row[12:]) > state.PaneInlineKey {
				p.of.mem.give(ref(binary.LittleEndian.Uint32(row[state.PaneKeyAt:])))
			}
			if c := framedOf(row); c != 0 {
				p.of.mem.give(c)
			}
		}
		left -= s.rows
		p.held -= int64(len(s.bytes))
		p.pools.give(s.bytes, s.room)
	}
	if n > 0 {
		p.sweep = append(p.sweep[:0], p.sweep[n:]...)
	}
}

// paneRooms are the sizes of blocks, in rows.
var paneRooms = [...]int{16, 128, state.PaneBlockRows}

// panePools keeps the memory of dropped panes for reuse.
type panePools struct {
	from    *source
	stride  int
	blocks  [len(paneRooms)][][]byte
	indexes [32][][]uint64 // by the logarithm of their length
}

func paneRoom(room int) int {
	for i, r := range paneRooms {
		if r == room {
			return i
		}
	}
	panic("arena: unexpected block size")
}

// take returns the bytes for a block. Their contents are undefined.
func (o *panePools) take(room int) []byte {
	pool := &o.blocks[paneRoom(room)]
	if n := len(*pool); n > 0 {
		b := (*pool)[n-1]
		*pool = (*pool)[:n-1]
		return b
	}
	return o.from.bytes(room * o.stride)
}

func (o *panePools) give(b []byte, room int) {
	pool := &o.blocks[paneRoom(room)]
	*pool = append(*pool, b)
}

func (o *panePools) takeIndex(length int) []uint64 {
	pool := &o.indexes[bits.Len(uint(length))]
	if n := len(*pool); n > 0 {
		x := (*pool)[n-1]
		*pool = (*pool)[:n-1]
		clear(x)
		return x
	}
	return table[uint64](o.from, length)
}

func (o *panePools) giveIndex(x []uint64) {
	pool := &o.indexes[bits.Len(uint(len(x)))]
	*pool = append(*pool, x)
}
