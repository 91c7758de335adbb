package parquet

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// rowFilter omits the rows outside ranges before their columns are copied. All values have been validated by then, so an
// invalid row is rejected whether or not it is in the ranges.
type rowFilter struct {
	ranges    []leafRange
	all, kept []int32
	listed    []int32 // 1 for each dictionary entry that a range lists
}

type leafRange struct {
	leaf int
	valuerange.Range
}

// add adds a range, unless its column is narrow, or is a timestamp, which the query may still round.
func (f *rowFilter) add(n *node, r valuerange.Range) {
	if k := n.column.Kind; k == schema.Utf8 && len(r.Strings) > 0 || r.Min <= r.Max && (k == schema.Int32 || k == schema.Int64 || k == schema.Date32) {
		f.ranges = append(f.ranges, leafRange{n.leaf, r})
	}
}

// apply returns which of the next n rows may be in the ranges. It returns nil if copying all rows is cheaper.
func (f *rowFilter) apply(leaves []leaf, n int) []int32 {
	if len(f.ranges) == 0 {
		return nil
	}
	for len(f.all) < n {
		f.all = append(f.all, int32(len(f.all)))
	}
	rows := f.all[:n]
	f.kept = slices.Grow(f.kept[:0], n)[:n]
	for _, r := range f.ranges {
		switch v := &leaves[r.leaf].vector; v.values.column.Type.Kind {
		case schema.Int64:
			rows = inRange(f.kept, rows, v, v.values.column.Int64s(), r.Range)
		case schema.Utf8:
			rows = f.inList(rows, v, r.Strings)
		default:
			rows = inRange(f.kept, rows, v, v.values.column.Int32s(), r.Range)
		}
	}
	if len(rows) > n*3/4 {
		return nil
	}
	return rows
}

// inList compares the entries of a small dictionary instead of the rows. Without one, it keeps all rows.
func (f *rowFilter) inList(rows []int32, v *vector, accepted []string) []int32 {
	entries := &v.values.column
	if v.indexes == nil || entries.Length*len(accepted) > len(rows) {
		return rows
	}
	f.listed = append(f.listed[:0], make([]int32, entries.Length)...)
	for i := range f.listed {
		if slices.Contains(accepted, string(entries.BytesAt(i))) {
			f.listed[i] = 1
		}
	}
	return inRange(f.kept, rows, v, f.listed, valuerange.Range{Min: 1, Max: 1})
}

func inRange[T int32 | int64](out, rows []int32, v *vector, values []T, r valuerange.Range) []int32 {
	n, first, span, at, indexes := 0, r.Min, uint64(r.Max-r.Min), int32(v.at), v.indexes
	for _, row := range rows {
		i := at + row
		if indexes != nil {
			i = indexes[i]
		}
		var inside int // without a branch, which would be unpredictable
		if uint64(int64(values[i])-first) <= span {
			inside = 1
		}
		out[n] = row
		n += inside
	}
	return out[:n]
}
