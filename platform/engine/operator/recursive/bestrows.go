package recursive

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
)

// Rows are read in batches of at most this many rows and about this many bytes.
const (
	maxBatchRows  = 4000 // with its header, a block of 4,096 rows would often be just above a buffer's size class
	maxBatchBytes = 1 << 20
)

const (
	entryBytes = 16 // the size of an entry
	replaced   = -1 // in bestRows.keyOf
)

// rowsFunc receives the listed rows. It must copy what it keeps.
type rowsFunc func(columns []frame.Column, rows []int32) error

// entry locates the best row of a key.
type entry struct {
	rank uint64
	row  int32
	set  bool
}

// bestRows keeps the best row of each key in memory. Better rows are appended to a columnar log, so the improvements of
// an iteration are the end of the log. The log is compacted when half of its rows have been replaced.
type bestRows struct {
	table   *hashkey.Table
	ranking *ranking
	entries []entry // by key number
	log     *frame.Builder
	keyOf   []int32 // by row of the log: its key number, or replaced
	settled int     // the rows of the log before this one are from earlier iterations

	scratch []int32
	loaded  uint64 // keeps the compiler from removing loads that only fill the cache
}

func newBestRows(s *schema.Schema, key []string, r *ranking) *bestRows {
	return &bestRows{table: hashkey.NewTable(s, key), ranking: r, log: frame.NewBuilder(s)}
}

// size returns the approximate size in bytes, including the copy that growing or compacting the log requires.
func (r *bestRows) size() int64 {
	return int64(r.table.Size() + entryBytes*cap(r.entries) + 4*cap(r.keyOf) + 2*spill.Bytes(r.log.Columns()))
}

// reset removes all rows and keeps their memory.
func (r *bestRows) reset() {
	r.table.Reset()
	r.log.Reset()
	r.entries, r.keyOf, r.settled = r.entries[:0], r.keyOf[:0], 0
}

// add stores the listed rows that are better than the row of their key.
func (r *bestRows) add(columns []frame.Column, rows []int32) {
	numbers, ranks := r.table.Lookup(columns, rows, true), r.ranking.of(columns, rows)
	r.entries = append(r.entries, make([]entry, r.table.Len()-len(r.entries))...)
	var loaded uint64
	for _, number := range numbers { // overlaps the cache misses
		loaded += r.entries[number].rank
	}
	log, logged, accepted := r.log.Columns(), int32(len(r.keyOf)), r.scratch[:0]
	precedes := func(row, known int32) bool {
		if known >= logged {
			return r.ranking.precedes(columns, row, columns, accepted[known-logged])
		}
		return r.ranking.precedes(columns, row, log, known)
	}
	for i, number := range numbers {
		e := &r.entries[number]
		if e.set {
			if ranks[i] > e.rank || ranks[i] == e.rank && (r.ranking.exact(e.rank) || !precedes(rows[i], e.row)) {
				continue
			}
			r.keyOf[e.row] = replaced
		}
		*e = entry{rank: ranks[i], row: int32(len(r.keyOf)), set: true}
		r.keyOf, accepted = append(r.keyOf, number), append(accepted, rows[i])
	}
	appendRows(r.log, columns, accepted)
	if r.scratch, r.loaded = accepted, loaded; len(r.keyOf) > 2*len(r.entries) {
		r.compact()
	}
}

func appendRows(to *frame.Builder, columns []frame.Column, rows []int32) {
	for i := range columns {
		to.Column(i).AppendRows(&columns[i], rows)
	}
}

// compact removes the replaced rows from the log.
func (r *bestRows) compact() {
	kept := make([]int32, 0, len(r.entries))
	for row, number := range r.keyOf {
		if number != replaced {
			r.entries[number].row, r.keyOf[len(kept)] = int32(len(kept)), number
			kept = append(kept, int32(row))
		}
	}
	log := frame.NewBuilder(r.log.Schema())
	appendRows(log, r.log.Columns(), kept)
	r.log, r.keyOf = log, r.keyOf[:len(kept)]
	r.settled, _ = slices.BinarySearch(kept, int32(r.settled))
}

// settle ends an iteration.
func (r *bestRows) settle() { r.settled = len(r.keyOf) }

// readSettled passes on the best rows that are from earlier iterations.
func (r *bestRows) readSettled(emit rowsFunc) error { return r.read(0, r.settled, emit) }

// readImproved passes on the best rows that are from the current iteration.
func (r *bestRows) readImproved(emit rowsFunc) error { return r.read(r.settled, len(r.keyOf), emit) }

func (r *bestRows) read(from, to int, emit rowsFunc) error {
	log := r.log.Columns()
	limit := min(1+maxBatchBytes*len(r.keyOf)/max(spill.Bytes(log), 1), maxBatchRows)
	for row := from; row < to; {
		for r.scratch = r.scratch[:0]; row < to && len(r.scratch) < limit; row++ {
			if r.keyOf[row] != replaced {
				r.scratch = append(r.scratch, int32(row))
			}
		}
		if len(r.scratch) == 0 {
			break
		}
		if err := emit(log, r.scratch); err != nil {
			return err
		}
	}
	return nil
}
