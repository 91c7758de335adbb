package hashkey

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Absent is the number of a key that is not in a Table.
const Absent = -1

const initialSlots = 64

// CachedKeys is about how many keys of a hash table fit in the CPU cache.
const CachedKeys = 1 << 15

// Table assigns consecutive numbers to distinct keys, in the order of their first occurrence, and stores them as
// columns.
//
// The slots map 64-bit hashes to numbers, so a lookup reads no keys. The keys of a whole batch are verified afterward.
// A key whose hash belongs to a different key is looked up again with the next hash.
type Table struct {
	key     *Key
	keys    *frame.Builder // nil if there are no key columns
	slots   []uint64       // | high half of the hash 32 | number + 1 32 |, or 0
	hashes  []uint64       // by number
	inexact bool           // some stored key is not identified by its hash
	loaded  uint64         // keeps the compiler from removing the loads of prefetch

	numbers, added, found, foundRows, foundNumbers, wrong []int32
}

// NewTable returns an empty table for the named key columns, which must exist. Without any, all rows have the same key.
func NewTable(s *schema.Schema, names []string) *Table {
	t := &Table{key: New(s, names), slots: make([]uint64, initialSlots)}
	if len(names) > 0 {
		keys := &schema.Schema{}
		for _, at := range t.key.indexes {
			keys.Fields = append(keys.Fields, s.Fields[at])
		}
		t.keys = frame.NewBuilder(keys)
	}
	return t
}

// Len returns the number of keys.
func (t *Table) Len() int { return len(t.hashes) }

// Keys returns the keys by number. The columns are valid until the table changes.
func (t *Table) Keys() []frame.Column {
	if t.keys == nil {
		return nil
	}
	return t.keys.Columns()
}

// Size returns the table's approximate size in bytes, including room to grow.
func (t *Table) Size() int {
	size := 8 * (len(t.slots) + cap(t.hashes))
	keys := t.Keys()
	for i := range keys {
		size += 2 * keys[i].Size()
	}
	return size
}

// Reset removes all keys and keeps their memory.
func (t *Table) Reset() {
	t.slots, t.hashes, t.inexact = t.slots[:initialSlots], t.hashes[:0], false
	clear(t.slots)
	if t.keys != nil {
		t.keys.Reset()
	}
}

// Added returns the rows of the last Lookup whose keys it inserted.
func (t *Table) Added() []int32 { return t.added }

// Lookup returns the number of the key of each listed row. Unknown keys are inserted if insert is true, and are Absent
// otherwise. The result is valid until the next call.
func (t *Table) Lookup(columns []frame.Column, rows []int32, insert bool) []int32 {
	t.numbers, t.added = slices.Grow(t.numbers[:0], len(rows))[:len(rows)], t.added[:0]
	if t.keys == nil && t.Len() > 0 {
		clear(t.numbers)
		return t.numbers
	}
	return t.lookup(t.key.Hash(columns, rows), rows, insert)
}

func (t *Table) lookup(hashes []uint64, rows []int32, insert bool) []int32 {
	t.probe(hashes, rows, t.numbers, insert)
	t.inexact = t.inexact || insert && !t.key.Exact()
	if !t.inexact && t.key.Exact() {
		return t.numbers
	}
	for _, i := range t.collisions(rows) {
		row, number := rows[i:i+1], t.numbers[i:i+1]
		for number[0] != Absent && len(Mismatches(nil, t.key.Columns, row, t.Keys(), number)) > 0 {
			hashes[i] = Mix(hashes[i] + 1)
			t.probe(hashes[i:i+1], row, number, insert)
		}
	}
	return t.numbers
}

// collisions returns the indexes of the rows whose number belongs to a different key.
func (t *Table) collisions(rows []int32) []int32 {
	if !slices.Contains(t.numbers, Absent) {
		t.wrong = Mismatches(t.wrong[:0], t.key.Columns, rows, t.Keys(), t.numbers)
		return t.wrong
	}
	t.found, t.foundRows, t.foundNumbers = t.found[:0], t.foundRows[:0], t.foundNumbers[:0]
	for i, number := range t.numbers {
		if number != Absent {
			t.found, t.foundRows, t.foundNumbers = append(t.found, int32(i)), append(t.foundRows, rows[i]), append(t.foundNumbers, number)
		}
	}
	t.wrong = Mismatches(t.wrong[:0], t.key.Columns, t.foundRows, t.Keys(), t.foundNumbers)
	for i, at := range t.wrong {
		t.wrong[i] = t.found[at]
	}
	return t.wrong
}

// probe finds the number of each hash.
func (t *Table) probe(hashes []uint64, rows, numbers []int32, insert bool) {
	if insert {
		t.reserve(t.Len() + len(hashes))
	}
	slots, mask, before := t.slots, uint64(len(t.slots)-1), len(t.added)
	if t.Len() >= CachedKeys {
		t.prefetch(hashes)
	}
	for i, hash := range hashes {
		at := hash & mask
		for slots[at] != 0 && ((slots[at]^hash)>>32 != 0 || t.hashes[uint32(slots[at])-1] != hash) {
			at = (at + 1) & mask
		}
		if slots[at] == 0 && insert {
			t.hashes, t.added = append(t.hashes, hash), append(t.added, rows[i])
			slots[at] = hash>>32<<32 | uint64(len(t.hashes))
		}
		numbers[i] = int32(uint32(slots[at])) - 1
	}
	for i := range t.key.Columns {
		appendKeys(t.keys.Column(i), &t.key.Columns[i], t.added[before:])
	}
}

// prefetch loads the memory that probe reads for most keys. Unlike those of probe, these cache misses overlap, because
// no branch depends on them.
func (t *Table) prefetch(hashes []uint64) {
	slots, known, mask := t.slots, t.hashes, uint64(len(t.slots)-1)
	var loaded uint64
	for _, hash := range hashes {
		loaded += slots[hash&mask]
	}
	for _, hash := range hashes {
		loaded += known[max(uint32(slots[hash&mask]), 1)-1]
	}
	t.loaded = loaded
}

// appendKeys appends values in their canonical form.
func appendKeys(to *frame.ColumnBuilder, c *frame.Column, rows []int32) {
	kind := c.Type.Kind
	if kind != schema.Float32 && kind != schema.Float64 {
		to.AppendRows(c, rows)
		return
	}
	for _, r := range rows {
		if c.Null(int(r)) {
			to.AppendNull()
		} else {
			sqlvalue.AppendFloat(to, sqlvalue.CanonicalFloat(c.FloatAt(int(r))))
		}
	}
}

// reserve grows the slots so that n keys fill at most half of them.
func (t *Table) reserve(n int) {
	size := len(t.slots)
	if 2*n <= size {
		return
	}
	for size < 2*n {
		size *= 2
	}
	if size <= cap(t.slots) {
		t.slots = t.slots[:size]
		clear(t.slots)
	} else {
		t.slots = make([]uint64, size)
		clear(t.slots) // a new page that is read before it is written faults twice
	}
	t.hashes = slices.Grow(t.hashes, size/2-len(t.hashes))
	mask := uint64(size - 1)
	for number, hash := range t.hashes {
		at := hash & mask
		for t.slots[at] != 0 {
			at = (at + 1) & mask
		}
		t.slots[at] = hash>>32<<32 | uint64(number+1)
	}
}
