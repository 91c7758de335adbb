package spool

import "maps"

// Side identifies one of the two results that are compared.
type Side int

// The sides.
const (
	Expected Side = iota
	Actual
)

// Effect is what a change does to the rows of its key and side.
type Effect int

// The effects.
const (
	// Adds adds the change's count to that of its row.
	Adds Effect = iota
	// Replaces removes the previous row first, as an upsert does. A side must not mix it with Adds.
	Replaces
	// Unreadable counts a row whose values are unknown.
	Unreadable
)

// Change is a change to the rows of a key. Keys and rows are equal if their bytes are.
type Change struct {
	Key, Row []byte
	Side     Side
	Effect   Effect
	// Count is negative for a retraction. A change with a count of 0 still creates the group of its key.
	Count int64
	// Origin identifies a sequence of changes with a defined order, such as a partition. 0 means that the order is undefined.
	Origin int64
}

// Group is the net effect of the changes of one key.
type Group struct {
	Key  string
	Rows [2]Bag // by side
	// Ambiguous is set if another legal order of the changes can leave another row after the replacements.
	Ambiguous bool
	// Unreadable is the number of changes with that effect.
	Unreadable int64

	origin int64 // of the last replacement, or of the first change
}

// apply adds a change to the group, and returns by how many bytes the group has grown.
func (g *Group) apply(c *Change) (grown int64) {
	rows, row := &g.Rows[c.Side], string(c.Row)
	switch c.Effect {
	case Unreadable:
		g.Unreadable++
		return 0
	case Replaces:
		g.Ambiguous = g.Ambiguous || g.origin != 0 && g.origin != c.Origin || c.Origin == 0 && rows.count > 0 && rows.row != row
		g.origin, grown = c.Origin, rows.add(rows.row, -rows.count)
	}
	return grown + rows.add(row, c.Count)
}

// Differences yields the rows whose counts differ between the sides, with both counts, in no particular order.
func (g *Group) Differences(yield func(row string, counts [2]int64) bool) {
	expected, actual := &g.Rows[Expected], &g.Rows[Actual]
	for row, count := range expected.All {
		if other := actual.Count(row); other != count && !yield(row, [2]int64{count, other}) {
			return
		}
	}
	for row, count := range actual.All {
		if expected.Count(row) == 0 && !yield(row, [2]int64{0, count}) {
			return
		}
	}
}

// Bag is a multiset of encoded rows, whose counts can be negative. Most bags have one row, which requires no map.
type Bag struct {
	row    string
	count  int64
	others map[string]int64
}

// add changes the count of a row, and returns by how many bytes the bag has grown.
func (b *Bag) add(row string, change int64) int64 {
	before, inMap := b.others[row]
	switch {
	case change == 0:
		return 0
	case !inMap && (b.count == 0 || b.row == row):
		before, b.row, b.count = b.count, row, b.count+change
	case before+change == 0:
		delete(b.others, row)
	case b.others == nil:
		b.others = map[string]int64{row: change}
	default:
		b.others[row] += change
	}
	switch size := int64(len(row)) + entryBytes; before {
	case 0:
		return size
	case -change:
		return -size
	}
	return 0
}

// All yields the rows with their counts.
func (b *Bag) All(yield func(string, int64) bool) {
	if b.count == 0 || yield(b.row, b.count) {
		maps.All(b.others)(yield)
	}
}

// Count returns the count of a row.
func (b *Bag) Count(row string) int64 {
	if b.count != 0 && b.row == row {
		return b.count
	}
	return b.others[row]
}

// Len returns the number of distinct rows whose count is not 0.
func (b *Bag) Len() int {
	if b.count == 0 {
		return len(b.others)
	}
	return len(b.others) + 1
}
