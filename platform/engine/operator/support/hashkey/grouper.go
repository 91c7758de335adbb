package hashkey

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

const (
	// minGroupedRows is the smallest batch that is searched for repeated keys.
	minGroupedRows = 16
	// batchesAfterDistinct is how many batches are not searched after one whose keys were mostly distinct.
	batchesAfterDistinct = 32
)

// Grouper numbers the distinct keys of one batch in the order of their first occurrence, so that an operator encodes and
// looks up each key only once. Unlike a Table, it copies no keys. The zero value is ready to use.
type Grouper struct {
	Numbers   []uint32 // of each listed row
	First     []int32  // by number: the index of the key's first row among the listed rows
	FirstRows []int32  // by number: that physical row

	skipped        int // batches that remain to be skipped
	varying        []frame.Column
	hashes, words  []uint64
	slots          []uint32 // a number + 1, or 0
	known          []uint64 // by number + 1: the hash
	leaders, wrong []int32
}

// Worthwhile reports whether grouping the next batch is likely to save time. Call it once per batch.
func (g *Grouper) Worthwhile(rows int) bool {
	if g.skipped > 0 {
		g.skipped--
		return false
	}
	return rows >= minGroupedRows
}

// Group numbers the keys of the listed rows. It returns false if two different keys have the same 64-bit hash. The
// caller must then process each row by itself.
func (g *Grouper) Group(keys []frame.Column, rows []int32) bool {
	g.varying = g.varying[:0]
	for i := range keys {
		// The check reads all physical rows, so it does not pay for a small selection.
		if keys[i].Length > 4*len(rows) || !uniform(&keys[i]) {
			g.varying = append(g.varying, keys[i])
		}
	}
	defer clear(g.varying)
	g.Numbers, g.First = resize(g.Numbers, len(rows)), resize(g.First, len(rows))
	if len(g.varying) == 0 {
		g.First = g.First[:min(1, len(rows))]
		clear(g.First)
		clear(g.Numbers)
	} else {
		g.hash(rows)
		g.number()
	}
	g.FirstRows = resize(g.FirstRows, len(g.First))
	for number, i := range g.First {
		g.FirstRows[number] = rows[i]
	}
	if 2*len(g.First) > len(rows) {
		g.skipped = batchesAfterDistinct
	}
	return exact(g.varying) || g.verify(rows)
}

func resize[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

// uniform reports whether all values of a column have the same bytes, as is usual for a window bound or a date.
func uniform(c *frame.Column) bool {
	if c.Validity != nil || c.Length == 0 {
		return false
	}
	if !c.Type.Kind.VarLen() {
		width := c.Type.Kind.Width()
		return width > 0 && periodic(c.Values[:c.Length*width], width)
	}
	offsets := c.Offsets()
	next, width := offsets[0], offsets[1]-offsets[0]
	for _, offset := range offsets {
		if offset != next {
			return false
		}
		next += width
	}
	return periodic(c.Bytes[offsets[0]:offsets[c.Length]], int(width))
}

func periodic(b []byte, period int) bool { return bytes.Equal(b[period:], b[:len(b)-period]) }

func (g *Grouper) hash(rows []int32) {
	g.hashes = resize(g.hashes, len(rows))
	toWords(g.hashes, &g.varying[0], rows, g.varying[0].Type.Scale)
	for i := 1; i < len(g.varying); i++ {
		g.words = resize(g.words, len(rows))
		toWords(g.words, &g.varying[i], rows, g.varying[i].Type.Scale)
		hashes := g.hashes[:len(g.words)]
		for j, word := range g.words {
			hashes[j] = Mix(hashes[j]) + word
		}
	}
}

// number assigns a number to each distinct hash.
func (g *Grouper) number() {
	hashes := g.hashes
	size := bits.Len(uint(max(len(hashes), 1)-1)) + 1
	g.slots, g.known = resize(g.slots, 1<<size), resize(g.known, len(hashes)+1)
	clear(g.slots)
	slots, known, numbers := g.slots, g.known, g.Numbers[:len(hashes)]
	shift, count := uint(64-size)&63, uint32(0)
	for i, hash := range hashes {
		at := int(hash * 0x9e3779b97f4a7c15 >> (shift & 63))
		known[0] = hash // an empty slot ends the search too
		for known[slots[at]] != hash {
			at = (at + 1) & (len(slots) - 1)
		}
		if slots[at] == 0 {
			g.First[count] = int32(i)
			count++
			slots[at], known[count] = count, hash
		}
		numbers[i] = slots[at] - 1
	}
	g.First = g.First[:count]
}

// verify reports whether each row has the key of the first row with its number.
func (g *Grouper) verify(rows []int32) bool {
	g.leaders = resize(g.leaders, len(rows))
	leaders, first := g.leaders, g.FirstRows
	for i, number := range g.Numbers {
		leaders[i] = first[number]
	}
	g.wrong = Mismatches(g.wrong[:0], g.varying, rows, g.varying, leaders)
	return len(g.wrong) == 0
}

// exact reports whether the hashes of columns identify their keys.
func exact(columns []frame.Column) bool {
	if len(columns) != 1 {
		return len(columns) == 0
	}
	c := &columns[0]
	return c.Validity == nil && !c.Type.Kind.VarLen() && c.Type.Kind != schema.Decimal
}
