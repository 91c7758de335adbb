package rank

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// maxScannedTies is how many rows with the same sort key a retraction reads before it indexes them.
	maxScannedTies = 32
	// minIndexGrowth is how many rows can be added to the indexes before they are dropped, at least.
	minIndexGrowth = 1 << 16
	// indexedRowBytes is the approximate memory of an indexed row.
	indexedRowBytes = 80
	// rowsPerBudgetCheck is how many rows are indexed between two checks of the memory budget.
	rowsPerBudgetCheck = 4096
)

// tieIndex finds a row among many with the same sort key. It maps row hashes to the numbers that end the rows' keys,
// in ascending order.
type tieIndex map[uint64][]uint64

// ties caches the indexes, by group and sort key. They are not stored, and can contain rows that have expired. To bound
// those, all indexes are dropped when they have doubled in size; rebuilding them costs as much as those additions.
type ties struct {
	indexes      map[string]tieIndex
	built, added int
	name         []byte
}

// sortKey returns the key of the current row without its number.
func (o *Operator) sortKey() []byte { return o.key[:len(o.key)-ordering.NumberBytes] }

// indexName returns the name of the index for the current row.
func (o *Operator) indexName(slot state.Slot) []byte {
	group, _ := o.ctx.State.Key(slot)
	o.ties.name = append(append(binary.AppendUvarint(o.ties.name[:0], uint64(len(group))), group...), o.sortKey()...)
	return o.ties.name
}

func (x tieIndex) add(key, row []byte) {
	hash, number := xxhash.Sum64(row), binary.BigEndian.Uint64(key[len(key)-ordering.NumberBytes:])
	at, _ := slices.BinarySearch(x[hash], number)
	x[hash] = slices.Insert(x[hash], at, number)
}

// indexStored adds the current row to its index, if there is one.
func (o *Operator) indexStored(slot state.Slot) {
	t := &o.ties
	if len(t.indexes) == 0 {
		return
	}
	if x := t.indexes[string(o.indexName(slot))]; x != nil {
		x.add(o.key, o.row)
		o.ctx.Memory.Charge(indexedRowBytes)
		if t.added++; t.added > max(t.built, minIndexGrowth) {
			o.dropIndexes()
		}
	}
}

func (o *Operator) dropIndexes() {
	o.ctx.Memory.Release(int64(o.ties.built+o.ties.added) * indexedRowBytes)
	o.ties = ties{}
}

// retract deletes the first stored row that equals the current row.
func (o *Operator) retract(slot state.Slot) {
	if len(o.ties.indexes) > 0 {
		if x := o.ties.indexes[string(o.indexName(slot))]; x != nil {
			o.retractIndexed(slot, x)
			return
		}
	}
	var found []byte
	scanned := 0
	o.eachTie(slot, func(key, row []byte) bool {
		if scanned++; bytes.Equal(row, o.row) {
			found = bytes.Clone(key)
		}
		return found == nil
	})
	if found != nil {
		o.ctx.State.DeleteEntry(slot, rows, found)
	}
	if scanned > maxScannedTies && !o.ctx.Memory.ShouldSpill() {
		o.buildIndex(slot)
	}
}

// buildIndex indexes the rows with the current sort key, unless the index would exceed the memory budget.
func (o *Operator) buildIndex(slot state.Slot) {
	x, n, fits := tieIndex{}, 0, true
	o.eachTie(slot, func(key, row []byte) bool {
		x.add(key, row)
		if n++; n%rowsPerBudgetCheck == 0 {
			fits = int64(n)*indexedRowBytes <= o.ctx.Memory.SpillableLimit()-o.ctx.Memory.Used()
		}
		return fits
	})
	if !fits {
		return
	}
	if o.ties.indexes == nil {
		o.ties.indexes = map[string]tieIndex{}
	}
	o.ties.indexes[string(o.indexName(slot))] = x
	o.ties.built += n
	o.ctx.Memory.Charge(int64(n) * indexedRowBytes)
}

func (o *Operator) retractIndexed(slot state.Slot, x tieIndex) {
	hash := xxhash.Sum64(o.row)
	numbers := x[hash]
	for i := 0; i < len(numbers); {
		key := binary.BigEndian.AppendUint64(o.sortKey(), numbers[i])
		row, stored := o.ctx.State.GetEntry(slot, rows, key)
		if stored && !bytes.Equal(row, o.row) {
			i++
			continue
		}
		copy(numbers[1:], numbers[:i])
		numbers = numbers[1:]
		o.ties.built--
		o.ctx.Memory.Release(indexedRowBytes)
		if stored {
			o.ctx.State.DeleteEntry(slot, rows, key)
			break
		}
	}
	if x[hash] = numbers; len(numbers) == 0 {
		delete(x, hash)
	}
	if len(x) == 0 {
		delete(o.ties.indexes, string(o.indexName(slot)))
	}
}

// eachTie visits the stored rows with the current row's sort key, in order, until visit returns false.
func (o *Operator) eachTie(slot state.Slot, visit func(key, row []byte) bool) {
	prefix := o.sortKey()
	after := prefix
	if len(after) == 0 {
		after = nil
	}
	o.cursor.BeginLookup(o.ctx.State, slot, rows, after)
	for key, row, ok := o.cursor.Next(); ok && bytes.HasPrefix(key, prefix); key, row, ok = o.cursor.Next() {
		if !visit(key, row) {
			return
		}
	}
}
