package view

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/record/collation"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// An index has one entry for each key of its view. The entries are spread over IndexBuckets ordered maps by the hash of
// the first indexed column. See ADR 181.
//
//	position | the sort key, cut to MaxSortKeyBytes | the view's key |
//	value    | for each column, its end in the sort key, a uvarint | expiry, a uvarint | covered 1 | the view's value |
//
// A sort key consists of the columns in the encoding of package key, inverted if descending. NULL is a zero byte, so it
// comes first in both directions. No sort key is a prefix of another.
const (
	// IndexBuckets is part of the stored format. It limits the useful parallelism of an index.
	IndexBuckets = 64
	// MaxSortKeyBytes is part of the stored format. Entries that agree in this many bytes are not ordered.
	MaxSortKeyBytes = 1024
	// MaxIndexes is the maximum number of indexes of a view.
	MaxIndexes = 8
	// MaxIndexColumns is the maximum number of columns of an index.
	MaxIndexColumns = 16
	// maxCoveredBytes is the size of the largest value that is copied into an index.
	maxCoveredBytes = 4 << 10
)

// Index describes an index of a view.
type Index struct {
	Name string `json:"name"`
	// Operator is the ID of the operator that stores the entries.
	Operator string        `json:"operator"`
	Columns  []IndexColumn `json:"columns"`
}

// IndexColumn is an indexed column of the view's input.
type IndexColumn struct {
	Name       string `json:"name"`
	Descending bool   `json:"descending,omitempty"`
	// Collation is set if the index contains the collation keys of a string column instead of its values.
	Collation string `json:"collation,omitempty"`
}

// SortedNull is the encoding of NULL in a sort key. Every other value starts with a greater byte.
const SortedNull = 0

// Append appends the first value of a column to a sort key.
func (c IndexColumn) Append(dst []byte, values *frame.Column) []byte {
	if values.Null(0) {
		return append(dst, SortedNull)
	}
	from := len(dst)
	if c.Collation == "" {
		dst = key.AppendColumn(dst, values, 0, key.Inner)
	} else {
		order, _ := collation.Find(c.Collation) // the planner has found it
		dst = key.AppendBytes(dst, order.AppendKey(nil, string(values.BytesAt(0))), key.Inner)
	}
	for i := from; c.Descending && i < len(dst); i++ {
		dst[i] = ^dst[i]
	}
	return dst
}

// IndexBucket returns the bucket for the encoded value of the first column.
func IndexBucket(first []byte) int { return int(key.Hash(first) % IndexBuckets) }

// IndexEntry is a decoded entry of an index.
type IndexEntry struct {
	// Key, Value and Expires are as in the view's state. Value is set only if Covered is.
	Key, Value []byte
	Expires    int64
	Covered    bool
	// Ends contains the offset after each column in the entry's position.
	Ends [MaxIndexColumns]int
}

var errIndexEntry = DamageError{errors.New("an index entry is corrupt")}

// Decode sets e to a stored entry of an index with the given number of columns.
func (e *IndexEntry) Decode(columns int, position, value []byte) error {
	for i := range columns {
		end, n := binary.Uvarint(value)
		if n <= 0 || end > uint64(len(position)) {
			return errIndexEntry
		}
		e.Ends[i], e.Key, value = int(end), position[end:], value[n:]
	}
	expires, n := binary.Uvarint(value)
	if n <= 0 || n == len(value) {
		return errIndexEntry
	}
	e.Expires, e.Covered, e.Value = int64(expires), value[n] == 1, value[n+1:]
	return nil
}

// encodedEntry is the stored form of an entry.
type encodedEntry struct {
	bucket          int
	position, value []byte
}

// locate starts the entry of a row. at contains the positions of the indexed columns in row.
func (e *encodedEntry) locate(x *Index, at []int, row []frame.Column, by []byte) {
	e.position, e.value = e.position[:0], e.value[:0]
	for i, c := range x.Columns {
		if e.position = c.Append(e.position, &row[at[i]]); i == 0 {
			e.bucket = IndexBucket(e.position)
		}
		e.position = e.position[:min(len(e.position), MaxSortKeyBytes)]
		e.value = binary.AppendUvarint(e.value, uint64(len(e.position)))
	}
	e.position = append(e.position, by...)
}

// fill completes the entry.
func (e *encodedEntry) fill(value []byte, expires int64) {
	if e.value = binary.AppendUvarint(e.value, uint64(expires)); len(value) > maxCoveredBytes {
		e.value = append(e.value, 0)
	} else {
		e.value = append(append(e.value, 1), value...)
	}
}

// Each task of a view adds one item per index to a checkpoint, with one of these kinds and Index.Operator as its key.
const (
	itemReady    = "index-ready"
	itemBuilding = "index-building"
)

// ReadyIn reports whether a checkpoint contains the complete index. view is the ID of the view's operator.
func (x *Index) ReadyIn(m *snapshot.Manifest, view string) bool {
	has := func(kind string) bool {
		return slices.ContainsFunc(m.Items(view, kind), func(item snapshot.ItemRef) bool { return item.Key == x.Operator })
	}
	return m.Operator(x.Operator) != nil && has(itemReady) && !has(itemBuilding)
}

// restoredReady is ReadyIn for a task, which receives the items of all previous tasks.
func (x *Index) restoredReady(items []snapshot.Item) bool {
	has := func(kind string) bool {
		return slices.ContainsFunc(items, func(item snapshot.Item) bool { return item.Kind == kind && item.Key == x.Operator })
	}
	return has(itemReady) && !has(itemBuilding)
}
