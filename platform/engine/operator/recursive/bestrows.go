package recursive

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
)

// entryOverhead is the approximate size of an entry without its data.
const entryOverhead = 64

// Key keeps, for each value of its columns, the first row in an order.
type Key struct {
	Columns []string    `json:"columns"`
	Order   ordering.By `json:"order"`
}

// entry is the best row of a key.
type entry struct {
	data     []byte // the sort key, followed by the packed row; nil for a new key
	row      int32  // where the row starts in data
	improved bool   // since the last iteration
}

// prefix is the start of a sort key, padded with zeros. It contains the whole sort key of a number.
type prefix [16]byte

// bestRows is the result of a recursive query with a Key.
type bestRows struct {
	table  *hashkey.Table
	order  *ordering.Order
	format *packed.Format
	out    *batch.Builder

	entries []entry // by key number
	// prefixes reject most rows without reading an entry. They are gathered first, so that the cache misses overlap.
	prefixes, gathered []prefix
	improved           []int32 // key numbers
	bytes              int
	sortKey            []byte
}

func newBestRows(k *Key, s *schema.Schema) (*bestRows, error) {
	if _, err := batch.NewKeyer(s, k.Columns); err != nil {
		return nil, err
	}
	order, err := ordering.New([]ordering.By{k.Order}, s)
	if err != nil {
		return nil, err
	}
	return &bestRows{table: hashkey.NewTable(s, k.Columns), order: order, format: packed.New(s), out: batch.NewBuilder(s)}, nil
}

func (r *bestRows) size() int { return r.table.Size() + r.bytes + entryOverhead*len(r.entries) }

// add stores the listed rows that are better than the row of their key.
func (r *bestRows) add(columns []frame.Column, rows []int32) {
	numbers := r.table.Lookup(columns, rows, true)
	r.entries = append(r.entries, make([]entry, r.table.Len()-len(r.entries))...)
	known := int32(len(r.prefixes))
	r.prefixes, r.gathered = append(r.prefixes, make([]prefix, len(r.entries)-len(r.prefixes))...), r.gathered[:0]
	for _, number := range numbers {
		r.gathered = append(r.gathered, r.prefixes[number])
	}
	for i, number := range numbers {
		e, row := &r.entries[number], int(rows[i])
		r.sortKey = r.order.Append(r.sortKey[:0], columns, row)
		var start prefix
		whole := copy(start[:], r.sortKey) == len(r.sortKey)
		if order := bytes.Compare(start[:], r.gathered[i][:]); number < known && (order > 0 || order == 0 && whole) {
			continue
		}
		if e.data != nil && bytes.Compare(r.sortKey, e.data[:e.row]) >= 0 {
			continue
		}
		r.prefixes[number] = start
		r.bytes -= cap(e.data)
		e.data, e.row = r.format.Append(append(e.data[:0], r.sortKey...), columns, row), int32(len(r.sortKey))
		r.bytes += cap(e.data)
		if !e.improved {
			e.improved, r.improved = true, append(r.improved, number)
		}
	}
}

// takeImproved passes on the rows that were stored since its last call. emit takes ownership of its batch.
func (r *bestRows) takeImproved(emit func(*batch.Batch) error) error {
	numbers := r.improved
	r.improved = r.improved[:0]
	for _, number := range numbers {
		r.entries[number].improved = false
	}
	return r.read(numbers, emit)
}

// read passes on the rows of the listed keys.
func (r *bestRows) read(numbers []int32, emit func(*batch.Batch) error) error {
	for i, number := range numbers {
		e := &r.entries[number]
		if err := r.format.Read(e.data[e.row:], r.out.Rows, 0); err != nil {
			return fmt.Errorf("cannot decode a row of a recursive query: %w", err)
		}
		if r.out.EndRow(batch.NoTime); r.out.Full() || i == len(numbers)-1 {
			if err := emit(r.out.Finish("", 0)); err != nil {
				return err
			}
		}
	}
	return nil
}
