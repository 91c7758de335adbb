package postgres

import (
	"encoding/binary"
	"encoding/hex"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// encoder writes values as text that PostgreSQL converts to the column's type.
type encoder struct {
	bytes bool // the type is bytea
	// delimiter separates the elements of an array. It is 0 for other types.
	delimiter byte
	json      *json.ValueEncoder // nil unless the value is encoded as JSON, for a JSON column or as a nested value in a text column
}

func newEncoder(t *schema.Type, k *kind) *encoder {
	e := &encoder{bytes: k.oid == byteaOID || k.elem != nil && k.elem.oid == byteaOID}
	switch {
	case t.Kind == schema.List && k.elem != nil:
		e.delimiter = k.elem.delimiter
	case t.Kind.Nested(), k.json() && t.Kind != schema.Utf8 && t.Kind != schema.Binary:
		e.json = json.NewValueEncoder(t) // a string for a JSON column is already JSON
	}
	return e
}

// value appends a value that is not null.
func (e *encoder) value(dst []byte, c *frame.Column, row int) []byte {
	switch {
	case e.json != nil:
		return e.json.Append(dst, c, row)
	case e.delimiter != 0:
		return e.items(dst, c, row)
	case e.bytes && c.Type.Kind.VarLen():
		return hex.AppendEncode(append(dst, `\x`...), c.BytesAt(row))
	}
	return scalar.AppendText(dst, c, row)
}

// items appends an array with all values in quotes.
func (e *encoder) items(dst []byte, c *frame.Column, row int) []byte {
	from, to := c.Span(row)
	items := &c.Children[0]
	dst = append(dst, '{')
	for i := from; i < to; i++ {
		if i > from {
			dst = append(dst, e.delimiter)
		}
		switch {
		case items.Null(i):
			dst = append(dst, "NULL"...)
		case items.Type.Kind == schema.List:
			dst = e.items(dst, items, i)
		case e.bytes:
			dst = append(dst, `"\\x`...)
			dst = append(hex.AppendEncode(dst, items.BytesAt(i)), '"')
		case items.Type.Kind.VarLen():
			dst = append(dst, '"')
			for _, b := range items.BytesAt(i) {
				if b == '"' || b == '\\' {
					dst = append(dst, '\\')
				}
				dst = append(dst, b)
			}
			dst = append(dst, '"')
		default:
			dst = append(append(dst, '"'), scalar.AppendText(nil, items, i)...)
			dst = append(dst, '"')
		}
	}
	return append(dst, '}')
}

// The OIDs of text and text[].
const (
	textOID  = 25
	textsOID = 1009
)

// texts appends the values of rows as a text array in PostgreSQL's binary format, which requires no quoting. The database converts them to
// the column's type.
func (e *encoder) texts(dst []byte, c *frame.Column, rows []int32) []byte {
	be := binary.BigEndian
	dimensions, nulls := uint32(1), uint32(0)
	if len(rows) == 0 {
		dimensions = 0
	}
	if c.HasNulls() {
		nulls = 1
	}
	dst = be.AppendUint32(be.AppendUint32(be.AppendUint32(dst, dimensions), nulls), textOID)
	if dimensions == 0 {
		return dst
	}
	dst = be.AppendUint32(be.AppendUint32(dst, uint32(len(rows))), 1)
	for _, row := range rows {
		at := len(dst)
		dst = be.AppendUint32(dst, 1<<32-1)
		if c.Null(int(row)) {
			continue
		}
		dst = e.value(dst, c, int(row))
		be.PutUint32(dst[at:], uint32(len(dst)-at-4))
	}
	return dst
}
