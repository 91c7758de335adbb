package parquet

import pq "github.com/parquet-go/parquet-go"

// ID is a column's field ID, with the IDs of its children: the fields of a struct, the element of a
// list, or the key and value of a map. 0 means no ID.
type ID struct {
	Number int
	Parts  []ID
}

func (id ID) part(i int) ID {
	if i < len(id.Parts) {
		return id.Parts[i]
	}
	return ID{}
}

func (id ID) on(n pq.Node) pq.Node {
	if id.Number == 0 {
		return n
	}
	return pq.FieldID(n, id.Number)
}

// leafID is the number of a column that has values, and whether it stands in a list.
type leafID struct {
	number   int
	repeated bool
}

// Statistics holds a finished file's statistics for a column that is not inside a list.
type Statistics struct {
	Number               int
	Bytes, Values, Nulls int64
	Least, Most          []byte // as encoded in files; nil if unknown
}

// Statistics returns the statistics of a closed file's columns with field IDs, and the offsets of
// its row groups.
func (w *Writer) Statistics() (columns []Statistics, groups []int64) {
	file := w.out.File().Metadata()
	for i := range file.RowGroups {
		groups = append(groups, file.RowGroups[i].FileOffset)
	}
	for leaf, id := range w.leaves {
		if id.repeated || id.number == 0 {
			continue
		}
		s := Statistics{Number: id.number}
		for i := range file.RowGroups {
			c := &file.RowGroups[i].Columns[leaf].MetaData
			s.Bytes += c.TotalCompressedSize
			s.Values += c.NumValues
			s.Nulls += c.Statistics.NullCount
			if s.Least, s.Most = c.Statistics.MinValue, c.Statistics.MaxValue; i > 0 {
				s.Least, s.Most = nil, nil
			}
		}
		columns = append(columns, s)
	}
	return columns, groups
}
