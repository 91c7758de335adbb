package recursive

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
)

// ranking reduces the sort column of a row to a 64-bit rank, which decides most comparisons without reading the stored
// row. A row with a lower rank precedes a row with a higher one.
type ranking struct {
	by      ordering.By
	order   *ordering.Order // nil if all rows are equally good
	column  int
	integer bool // ranks identify values, except that NULL shares the lowest or highest rank

	ranks []uint64
	a, b  []byte // sort keys
}

func newRanking(by ordering.By, s *schema.Schema) (*ranking, error) {
	order, err := ordering.New([]ordering.By{by}, s)
	if err != nil {
		return nil, err
	}
	column := s.Index(by.Column)
	kind := s.Fields[column].Type.Kind
	return &ranking{by: by, order: order, column: column, integer: kind == schema.Int64 || kind == schema.Int32}, nil
}

// of returns the ranks of the listed rows. They are valid until the next call.
func (r *ranking) of(columns []frame.Column, rows []int32) []uint64 {
	r.ranks = slices.Grow(r.ranks[:0], len(rows))[:len(rows)]
	switch c := &columns[r.column]; {
	case r.order == nil: // all ranks remain 0
	case !r.integer:
		for i, row := range rows {
			r.a = binary.BigEndian.AppendUint64(r.order.Append(r.a[:0], columns, int(row)), 0) // pads a short key
			r.ranks[i] = binary.BigEndian.Uint64(r.a)
		}
	case c.Type.Kind == schema.Int64:
		rankIntegers(r, c, c.Int64s(), rows)
	default:
		rankIntegers(r, c, c.Int32s(), rows)
	}
	return r.ranks
}

func rankIntegers[T int32 | int64](r *ranking, c *frame.Column, values []T, rows []int32) {
	flip, null := uint64(1<<63), uint64(0)
	if r.by.Descending {
		flip = ^flip
	}
	if r.by.NullsApart != r.by.Descending {
		null = math.MaxUint64
	}
	for i, row := range rows {
		if r.ranks[i] = uint64(values[row]) ^ flip; c.Null(int(row)) {
			r.ranks[i] = null
		}
	}
}

// exact reports whether all rows with a rank are equally good.
func (r *ranking) exact(rank uint64) bool {
	return r.order == nil || r.integer && rank != 0 && rank != math.MaxUint64
}

// precedes reports whether row i of a is better than row j of b.
func (r *ranking) precedes(a []frame.Column, i int32, b []frame.Column, j int32) bool {
	r.a, r.b = r.order.Append(r.a[:0], a, int(i)), r.order.Append(r.b[:0], b, int(j))
	return bytes.Compare(r.a, r.b) < 0
}
