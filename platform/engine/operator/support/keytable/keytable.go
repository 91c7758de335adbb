// Package keytable numbers the distinct keys of a batch, so that operators can do per-key work
// once.
package keytable

import (
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// Table numbers the distinct keys of a batch in order of appearance. It is an open-addressing hash
// table that is cleared by incrementing its generation.
type Table struct {
	Slots   []state.Slot // indexed by key number
	First   []int32      // indexed by key number: the batch index of the key's first row
	Numbers []uint32     // the key number of each row

	rows       [][]int32
	sorted     []int32 // the memory of rows
	next       []int32 // by key number: where its next row goes in sorted
	entries    []keyEntry
	generation uint32
}

type keyEntry struct {
	generation uint32
	slot       state.Slot
	number     uint32
}

const leastEntries = 64

// Fill numbers the keys of a batch, given as the slots of its rows.
func (t *Table) Fill(slots []state.Slot) {
	size := leastEntries
	for size < 2*len(slots) {
		size *= 2
	}
	if len(t.entries) < size {
		t.entries, t.generation = make([]keyEntry, size), 0
	}
	if t.generation++; t.generation == 0 { // wrapped: old entries would look new
		clear(t.entries)
		t.generation = 1
	}
	t.Slots, t.First, t.Numbers = t.Slots[:0], t.First[:0], t.Numbers[:0]
	mask := uint32(len(t.entries) - 1)
	for row, s := range slots {
		at := (uint32(s) * 0x9e3779b1) >> 7 & mask // Knuth's multiplier spreads slots that lie together
		for t.entries[at].generation == t.generation && t.entries[at].slot != s {
			at = (at + 1) & mask
		}
		if e := &t.entries[at]; e.generation != t.generation {
			*e = keyEntry{generation: t.generation, slot: s, number: uint32(len(t.Slots))}
			t.Slots = append(t.Slots, s)
			t.First = append(t.First, int32(row))
		}
		t.Numbers = append(t.Numbers, t.entries[at].number)
	}
}

// Rows returns the rows of the batch, grouped by key number. The result is valid until the next
// call.
func (t *Table) Rows(b *batch.Batch) [][]int32 {
	keys, n := len(t.Slots), len(t.Numbers)
	rows, next, sorted := slices.Grow(t.rows[:0], keys)[:keys], slices.Grow(t.next[:0], keys)[:keys], slices.Grow(t.sorted[:0], n)[:n]
	t.rows, t.next, t.sorted = rows, next, sorted
	clear(next)
	for _, k := range t.Numbers {
		next[k]++
	}
	start := int32(0)
	for k, count := range next {
		rows[k], next[k] = sorted[start:start+count:start+count], start
		start += count
	}
	for i, k := range t.Numbers {
		at := next[k]
		sorted[at], next[k] = int32(b.Row(i)), at+1
	}
	return rows
}

// Sorted returns the concatenation of the lists that Rows has returned.
func (t *Table) Sorted() []int32 { return t.sorted }
