// Package ordering encodes sort keys, whose byte order equals the order of their rows.
package ordering

import (
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
)

// By is a sort column.
type By struct {
	Column     string `json:"column" lineage:"column"`
	Descending bool   `json:"descending,omitempty"`
	// NullsApart sorts NULL as the greatest value instead of the least.
	NullsApart bool `json:"nulls_apart,omitempty"`
}

// Order orders rows of a schema.
type Order struct {
	by      []By
	columns []int
}

// New resolves the sort columns.
func New(by []By, in *schema.Schema) (*Order, error) {
	o := &Order{by: by}
	for _, b := range by {
		at := in.Index(b.Column)
		if at < 0 || !in.Fields[at].Type.Kind.Keyable() {
			return nil, native.Refuse("order by a column of a scalar type, such as a field of a ROW", "rows cannot be ordered by %s", b.Column)
		}
		o.columns = append(o.columns, at)
	}
	return o, nil
}

// NumberBytes is the number of bytes that Numbered appends.
const NumberBytes = 8

// Append appends the sort key of a row.
func (o *Order) Append(dst []byte, columns []frame.Column, row int) []byte {
	for i, c := range o.columns {
		by, null := &o.by[i], columns[c].Null(row)
		if by.NullsApart {
			last := byte(0)
			if null != by.Descending {
				last = 1
			}
			dst = append(dst, last)
		}
		from := len(dst)
		dst = key.AppendColumn(dst, &columns[c], row, key.Inner)
		if by.Descending {
			invert(dst[from:])
		}
	}
	return dst
}

// invert complements all bits. It starts at the end, where a number's key has a whole word.
func invert(b []byte) {
	for ; len(b) >= 8; b = b[:len(b)-8] {
		word := b[len(b)-8:]
		binary.LittleEndian.PutUint64(word, ^binary.LittleEndian.Uint64(word))
	}
	for i := range b {
		b[i] = ^b[i]
	}
}

// Numbered appends a sequence number that breaks ties. With lastFirst, higher numbers sort first.
func Numbered(dst []byte, number int64, lastFirst bool) []byte {
	if lastFirst {
		number = math.MaxInt64 - number
	}
	return binary.BigEndian.AppendUint64(dst, uint64(number))
}

// OfTime returns the sort key of a time, for rows that are ordered only by time.
func OfTime(micros int64) []byte { return key.AppendInt(nil, micros) }

// TimeOf is the inverse of OfTime.
func TimeOf(place []byte) int64 { return int64(binary.BigEndian.Uint64(place[1:]) ^ 1<<63) }
