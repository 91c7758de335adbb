package iceberg

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// A primary key and a partition are both encoded as a sequence of Iceberg's single values:
//
//	length + 1 (uvarint; 0 for null) | value | length + 1 | value | ...
//
// Numbers in a key always have 64 bits, so a key stays equal when the type of its column is promoted. A list of
// keys is a sequence whose values are keys.

// appendKey encodes the key that consists of all given columns.
func appendKey(dst []byte, columns []frame.Column, row int) []byte {
	var room [16]byte
	for i := range columns {
		c, value := &columns[i], room[:0]
		switch kind := c.Type.Kind; {
		case c.Null(row):
			dst = append(dst, 0)
			continue
		case kind == schema.Bool:
			value = typ{Name: "boolean"}.appendSingle(value, c, row)
		case kind == schema.Decimal:
			value = typ{Name: decimalType}.appendSingle(value, c, row)
		case kind == schema.Float32, kind == schema.Float64:
			value = binary.LittleEndian.AppendUint64(value, math.Float64bits(c.FloatAt(row)))
		case kind.VarLen():
			value = c.BytesAt(row)
		default:
			value = appendInt(value, 8, c.IntAt(row))
		}
		dst = appendValue(dst, value)
	}
	return dst
}

func appendValue(dst, value []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(value))+1), value...)
}

// cutValue returns the first value of a sequence, which is nil for null, and the others.
func cutValue(encoded []byte) (value, rest []byte) {
	n, size := binary.Uvarint(encoded)
	if rest = encoded[size:]; n == 0 {
		return nil, rest
	}
	return rest[: n-1 : n-1], rest[n-1:]
}

// singleValues splits a sequence. A null value is nil.
func singleValues(encoded []byte) (values [][]byte) {
	for len(encoded) > 0 {
		var value []byte
		value, encoded = cutValue(encoded)
		values = append(values, value)
	}
	return values
}

// keyColumns returns the top-level columns with some field IDs. A column that has been dropped is taken from the latest
// schema that has it. All are optional, because older files may lack them.
func (m *metadata) keyColumns(ids []int) ([]column, error) {
	columns := make([]column, len(ids))
	for _, s := range m.Schemas() {
		for _, c := range columnsOf(s.Fields()) {
			if i := slices.Index(ids, c.ID); i >= 0 && c.Type.Parts == nil {
				columns[i] = column{ID: c.ID, Name: c.Name, Type: c.Type, HasDefault: c.HasDefault}
			}
		}
	}
	if len(ids) == 0 || slices.ContainsFunc(columns, func(c column) bool { return c.Name == "" }) {
		return nil, fmt.Errorf("%w: an equality delete file refers to the field IDs %v, but equality deletes are supported only on top-level columns of primitive types", connector.ErrPermanent, ids)
	}
	return columns, nil
}
