package parquet

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
)

// errRowByRow reports that a page contains something that only the row reader can handle or describe.
var errRowByRow = errors.New("the page cannot be decoded in bulk and must be read row by row")

// flat reports whether all columns are scalars, which can be read a page at a time.
func flat(parts []node) bool {
	return !slices.ContainsFunc(parts, func(n node) bool { return n.do == over || n.do >= list })
}

// readColumns appends at most the given number of rows of the open row group, one column at a time. It returns how many
// rows it consumed, and an upper bound of the size of their strings. If a page is damaged or has an invalid value, it
// appends nothing, and the row reader must take over.
func (r *rows) readColumns(b *batch.Builder, most, maxBytes int) (n, size int) {
	before := b.Len()
	defer func() {
		if recover() != nil { // the row reader fails at the same place, and reports the row
			b.Rows.Truncate(before)
			n = 0
		}
	}()
	n = int(min(int64(most), r.file.RowGroups()[r.place.Block].NumRows()-r.place.Row))
	widest := 0
	for i := range r.parts {
		if part := &r.parts[i]; part.do != absent {
			l := &r.leaves[part.leaf]
			for l.vector.at == l.vector.rows {
				if r.nextPage(part, l) != nil {
					return 0, 0
				}
			}
			n, widest = min(n, l.vector.rows-l.vector.at), widest+l.vector.values.widest
		}
	}
	if widest > maxRowBytes {
		return 0, 0
	}
	n = min(n, maxBytes/max(widest, 1)+1)
	kept, count := r.filter.apply(r.leaves, n), n
	if kept != nil {
		count = len(kept)
	}
	for i := range r.parts {
		if part := &r.parts[i]; part.do != absent {
			r.leaves[part.leaf].vector.appendTo(part.col, n, kept)
		} else {
			for range count {
				part.col.AppendNull()
			}
		}
	}
	b.EndReads(uint64(r.place.Rows)+1, count, kept)
	r.place.Row += int64(n)
	r.place.Rows += int64(n)
	return n, n * widest
}

// vector is the unread part of a page of a scalar column.
type vector struct {
	values   values
	indexes  []int32 // of each row into values; nil if the rows are the values
	at, rows int

	plain, dictionary converter
	hasDictionary     bool // dictionary holds that of the current column chunk
	spread, picked    []int32
}

// appendTo consumes n rows. It appends the rows in kept, or all rows if kept is nil.
func (v *vector) appendTo(to *frame.ColumnBuilder, n int, kept []int32) {
	switch {
	case v.values.narrow != nil:
		to.AppendDecimals(v.values.narrow[v.at:v.at+n], kept)
	case kept != nil:
		v.picked = slices.Grow(v.picked[:0], len(kept))[:len(kept)]
		picked, at, indexes := v.picked, int32(v.at), v.indexes
		for i, row := range kept {
			if picked[i] = at + row; indexes != nil {
				picked[i] = indexes[at+row]
			}
		}
		to.AppendRows(&v.values.column, picked)
	case v.indexes == nil:
		to.AppendRange(&v.values.column, v.at, v.at+n)
	default:
		to.AppendRows(&v.values.column, v.indexes[v.at:v.at+n])
	}
	v.at += n
}

// nextPage reads and converts the next page of a column.
func (r *rows) nextPage(n *node, l *leaf) (err error) {
	l.release()
	if l.page, err = l.pages.ReadPage(); err != nil {
		return err
	}
	v, nulls := &l.vector, l.page.NumNulls()
	if nulls > 0 && !n.column.Nullable {
		return errRowByRow
	}
	v.at, v.rows, v.indexes = 0, int(l.page.NumValues()), nil
	source := &v.plain
	if dictionary := l.page.Dictionary(); dictionary == nil {
		err = source.convert(r, n, l.page, nulls == 0)
	} else {
		data := l.page.Data()
		source, v.indexes = &v.dictionary, data.Int32()
		if !v.hasDictionary {
			err = source.convert(r, n, dictionary.Page(), false)
			v.hasDictionary = err == nil
			source.padStrings()
		}
	}
	if err != nil {
		return err
	}
	present := source.values.column.Length
	if source == &v.dictionary {
		present = len(v.indexes)
	}
	if present < v.rows-int(nulls) {
		return errRowByRow
	}
	if v.values = source.values; nulls > 0 {
		v.values = source.withNull()
		v.spreadNulls(l.page.DefinitionLevels(), byte(n.def))
	}
	return nil
}

// spreadNulls gives each row an index. Rows without a value get the last one, which is NULL.
func (v *vector) spreadNulls(levels []byte, defined byte) {
	v.spread = slices.Grow(v.spread[:0], v.rows)[:v.rows]
	next, null := int32(0), int32(v.values.column.Length-1)
	for row, level := range levels[:v.rows] {
		switch {
		case level != defined:
			v.spread[row] = null
			continue
		case v.indexes == nil:
			v.spread[row] = next
		default:
			v.spread[row] = v.indexes[next]
		}
		next++
	}
	v.indexes = v.spread
}
