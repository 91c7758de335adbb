// Package consolidate reduces the changes of an epoch to their net effect. Its data is never part of a checkpoint, because
// it is drained before each barrier. See ADR 139.
package consolidate

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
)

// Limits of the memory of a table.
const (
	// chargeBytes is the granularity of memory accounting, and the size of the chunks that contain rows.
	chargeBytes = 64 << 10
	// entryBytes is the overhead of an entry, including its share of the index.
	entryBytes = 160
	// retainedEntries is the largest index that is kept for the next epoch.
	retainedEntries = 4096
)

// A table spills between these sizes, depending on the memory budget. Tests lower them.
var minRunBytes, maxRunBytes = 2 << 20, 256 << 20

// Entry summarizes the changes that have one ID.
type Entry struct {
	ID []byte
	// Before is the row of the first change if that was a retraction. Otherwise it is empty.
	Before []byte
	// Row, Time and Retracted describe the last change.
	Row       []byte
	Time      int64
	Retracted bool
	// Count is the number of inserts minus the number of retractions.
	Count int64

	order uint64 // the number of the last change, with the phase in the highest bits while the table is drained
}

func (e *Entry) size() int { return entryBytes + len(e.ID) + len(e.Before) + len(e.Row) }

func byOrder(a, b *Entry) int { return cmp.Compare(a.order, b.order) }

func byID(a, b *Entry) int { return cmp.Or(bytes.Compare(a.ID, b.ID), byOrder(a, b)) }

// Phase determines whether and when Table.Drain visits an entry.
type Phase uint64

// The phases.
const (
	Skip Phase = iota << 62
	First
	Second
)

// Table groups changes by an ID. It spills to a temporary file if the operator's memory budget is exhausted.
type Table struct {
	ctx     *operator.Context
	seed    maphash.Seed
	index   map[uint64]int // by the hash of the ID, which is incremented after a collision
	entries []Entry
	chunk   []byte
	changes uint64

	size, charged int
	spilled       runs // sorted by ID
}

// NewTable returns an empty table. The caller must call Reset when it no longer uses the table.
func NewTable(ctx *operator.Context) *Table {
	return &Table{ctx: ctx, seed: maphash.MakeSeed(), index: map[uint64]int{}}
}

// Empty reports whether nothing was added since the last Drain.
func (t *Table) Empty() bool { return t.changes == 0 }

// Size returns the bytes that the table holds in memory and on disk.
func (t *Table) Size() int64 { return int64(t.size) + t.spilled.size }

// Add copies a change into the table. The row must not be empty.
func (t *Table) Add(id, row []byte, time int64, retracts bool) error {
	e, isNew := t.find(id)
	if isNew && retracts {
		e.Before = t.store(row)
	}
	if len(row) <= cap(e.Row) {
		e.Row = append(e.Row[:0], row...)
	} else {
		e.Row = t.store(row)
	}
	if e.Count++; retracts {
		e.Count -= 2
	}
	t.changes++
	e.Time, e.Retracted, e.order = time, retracts, t.changes
	if !t.full() {
		return nil
	}
	return t.spill(&t.spilled, byID)
}

func (t *Table) find(id []byte) (e *Entry, isNew bool) {
	for hash := maphash.Bytes(t.seed, id); ; hash++ {
		at, found := t.index[hash]
		if !found {
			t.index[hash], t.entries = len(t.entries), append(t.entries, Entry{ID: t.store(id)})
			t.size += entryBytes
			return &t.entries[len(t.entries)-1], true
		}
		if bytes.Equal(t.entries[at].ID, id) {
			return &t.entries[at], false
		}
	}
}

func (t *Table) store(b []byte) []byte {
	if t.size += len(b); len(b) > chargeBytes/4 {
		return bytes.Clone(b)
	}
	if len(b) > cap(t.chunk)-len(t.chunk) {
		t.chunk = make([]byte, 0, min(chargeBytes, 4*t.size))
	}
	t.chunk = append(t.chunk, b...)
	return slices.Clip(t.chunk[len(t.chunk)-len(b):])
}

// full charges the entries to the operator's account, and reports whether they must be spilled.
func (t *Table) full() bool {
	if t.size-t.charged < chargeBytes {
		return t.size >= maxRunBytes
	}
	t.ctx.Memory.Charge(int64(t.size - t.charged))
	t.charged = t.size
	return t.size >= maxRunBytes || t.size >= minRunBytes && t.ctx.Memory.ShouldSpill()
}

func (t *Table) sorted(compare func(a, b *Entry) int) []*Entry {
	sorted := make([]*Entry, len(t.entries))
	for i := range t.entries {
		sorted[i] = &t.entries[i]
	}
	slices.SortFunc(sorted, compare)
	return sorted
}

func (t *Table) spill(to *runs, compare func(a, b *Entry) int) error {
	defer t.freeMemory()
	return to.write(t.ctx, t.sorted(compare))
}

func (t *Table) freeMemory() {
	if len(t.entries) > retainedEntries {
		t.index, t.entries = map[uint64]int{}, nil
	}
	clear(t.index)
	clear(t.entries)
	if t.charged > 0 {
		t.ctx.Memory.Release(int64(t.charged))
	}
	t.entries, t.chunk, t.size, t.charged = t.entries[:0], t.chunk[:0], 0, 0
}

// Drain visits the entries by phase, and within a phase in the order of their last changes. It leaves the table empty.
func (t *Table) Drain(phase func(*Entry) Phase, visit func(*Entry) error) error {
	defer t.Reset()
	if t.spilled.size > 0 {
		return t.drainSpilled(phase, visit)
	}
	for i := range t.entries {
		t.entries[i].order |= uint64(phase(&t.entries[i]))
	}
	for _, e := range t.sorted(byOrder) {
		if e.order < uint64(First) {
			continue
		}
		if err := visit(e); err != nil {
			return err
		}
	}
	return nil
}

// drainSpilled is two external sorts: by ID to combine the runs, and then back into the order of the changes.
func (t *Table) drainSpilled(phase func(*Entry) Phase, visit func(*Entry) error) error {
	if err := t.spill(&t.spilled, byID); err != nil {
		return err
	}
	var ordered runs
	defer ordered.close()
	err := t.spilled.combine(func(e *Entry) error {
		if e.order |= uint64(phase(e)); e.order < uint64(First) {
			return nil
		}
		if t.entries, t.size = append(t.entries, *e), t.size+e.size(); !t.full() {
			return nil
		}
		return t.spill(&ordered, byOrder)
	})
	if err == nil {
		err = t.spill(&ordered, byOrder)
	}
	if err != nil {
		return err
	}
	t.spilled.close()
	return ordered.merge(byOrder, visit)
}

// Reset discards all changes.
func (t *Table) Reset() {
	t.freeMemory()
	t.spilled.close()
	t.changes = 0
}
