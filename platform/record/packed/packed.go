// Package packed encodes rows canonically. Equal rows have equal bytes, so a retraction can find
// its row by value. Package sqlvalue calls this relation row identity.
package packed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// ErrRow is returned for bytes that are not a packed row of the schema.
var ErrRow = errors.New("corrupt packed row")

// Format packs the rows of one schema:
//
//	| one bit per column, set if it is not null | the non-null values, in order |
//
// Numbers are little-endian in their own width. Strings and lists have a length prefix. Negative
// zero and NaN are normalized.
type Format struct {
	fields     []schema.Field
	bitmap     int
	added      int // the number of columns after fields
	signedZero bool
}

// New returns the format of a schema.
func New(s *schema.Schema) *Format {
	return &Format{fields: s.Fields, bitmap: (len(s.Fields) + 7) / 8}
}

// NewWithSignedZero returns a format that preserves negative zero. Use it for rows that are retracted from state after
// they were emitted from their batch, if they are not looked up by their bytes.
func NewWithSignedZero(s *schema.Schema) *Format {
	f := New(s)
	f.signedZero = true
	return f
}

// NewExtended returns a format that also reads the rows that were packed before the last columns of s were added. These must be
// nullable. Each follows the row as a 0, or as a 1 and its value, and trailing nulls are omitted.
func NewExtended(s *schema.Schema, added int) *Format {
	original := len(s.Fields) - added
	return &Format{fields: s.Fields[:original], bitmap: (original + 7) / 8, added: added}
}

// Len returns the number of columns.
func (f *Format) Len() int { return len(f.fields) + f.added }

// Append packs a row.
func (f *Format) Append(dst []byte, columns []frame.Column, row int) []byte {
	at := len(dst)
	for range f.bitmap {
		dst = append(dst, 0)
	}
	for i := range columns[:len(f.fields)] {
		c := &columns[i]
		if c.Null(row) {
			continue
		}
		dst[at+i>>3] |= 1 << (i & 7)
		switch k := c.Type.Kind; {
		case isWord(k):
			dst = binary.LittleEndian.AppendUint64(dst, binary.LittleEndian.Uint64(c.Values[row*8:row*8+8]))
		case k.VarLen():
			dst = appendBytes(dst, c.BytesAt(row))
		default:
			dst = f.appendValue(dst, c, row)
		}
	}
	end := len(dst)
	for i := len(f.fields); i < f.Len(); i++ {
		if dst = f.appendMember(dst, &columns[i], row); !columns[i].Null(row) {
			end = len(dst)
		}
	}
	return dst[:end]
}

// isWord reports whether values are 64-bit integers. Append and Read handle those, and strings, without a call.
func isWord(k schema.Kind) bool {
	const words = 1<<schema.Int64 | 1<<schema.Timestamp | 1<<schema.DateTime | 1<<schema.Time
	return uint64(words)>>(k&63)&1 != 0
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func (f *Format) appendValue(dst []byte, c *frame.Column, row int) []byte {
	switch k := c.Type.Kind; k {
	case schema.Bool:
		if c.Bool(row) {
			return append(dst, 1)
		}
		return append(dst, 0)
	case schema.Float32:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(f.plain(c.FloatAt(row)))))
	case schema.Float64:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f.plain(c.FloatAt(row))))
	case schema.Utf8, schema.Binary:
		return appendBytes(dst, c.BytesAt(row))
	case schema.Struct:
		for i := range c.Children {
			dst = f.appendMember(dst, &c.Children[i], row)
		}
		return dst
	case schema.List, schema.Map:
		from, to := c.Span(row)
		dst = binary.AppendUvarint(dst, uint64(to-from))
		for i := from; i < to; i++ {
			dst = f.appendMember(dst, &c.Children[0], i)
		}
		return dst
	default:
		w := k.Width()
		return append(dst, c.Values[row*w:row*w+w]...)
	}
}

func (f *Format) appendMember(dst []byte, c *frame.Column, row int) []byte {
	if c.Null(row) {
		return append(dst, 0)
	}
	return f.appendValue(append(dst, 1), c, row)
}

func (f *Format) plain(v float64) float64 {
	if v == 0 && f.signedZero {
		return v
	}
	return sqlvalue.CanonicalFloat(v)
}

// Read appends a packed row to a builder, starting at the column first.
func (f *Format) Read(b []byte, out *frame.Builder, first int) error {
	if len(b) < f.bitmap {
		return fmt.Errorf("%w: the row is only %d bytes long", ErrRow, len(b))
	}
	var r reader
	at := f.bitmap
	for i := range f.fields {
		c := out.Column(first + i)
		if b[i>>3]&(1<<(i&7)) == 0 {
			c.AppendNull()
			continue
		}
		if k := c.Type().Kind; isWord(k) && at+8 <= len(b) {
			c.AppendInt64(int64(binary.LittleEndian.Uint64(b[at : at+8])))
			at += 8
			continue
		} else if k.VarLen() && at < len(b) {
			if end := at + 1 + int(b[at]); b[at] < 0x80 && end <= len(b) {
				c.AppendBytes(b[at+1 : end])
				at = end
				continue
			}
		}
		r.b = b[at:]
		r.value(c)
		at = len(b) - len(r.b)
	}
	r.b = b[at:]
	for i := len(f.fields); i < f.Len(); i++ {
		if c := out.Column(first + i); len(r.b) == 0 {
			c.AppendNull()
		} else {
			r.member(c)
		}
	}
	if r.short || len(r.b) > 0 {
		return fmt.Errorf("%w: unexpected length", ErrRow)
	}
	return nil
}

// reader consumes values from the start of a row. If the row is too short, it returns zeros and sets short.
type reader struct {
	b     []byte
	short bool
}

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.b) {
		r.short, r.b = true, nil
		return zeros[:min(max(n, 0), len(zeros))]
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

var zeros [16]byte

func (r *reader) length() int {
	n, size := binary.Uvarint(r.b)
	if size <= 0 || n > uint64(len(r.b)) {
		r.short, r.b = true, nil
		return 0
	}
	r.b = r.b[size:]
	return int(n)
}

func (r *reader) value(c *frame.ColumnBuilder) {
	switch k := c.Type().Kind; k {
	case schema.Bool:
		c.AppendBool(r.take(1)[0] != 0)
	case schema.Utf8, schema.Binary:
		c.AppendBytes(r.take(r.length()))
	case schema.Decimal:
		v := r.take(16)
		c.AppendDecimal(int64(binary.LittleEndian.Uint64(v[8:])), binary.LittleEndian.Uint64(v))
	case schema.Struct:
		c.AppendStruct()
		for i := range c.Type().Children() {
			r.member(c.Child(i))
		}
	case schema.List:
		c.AppendList()
		for range r.length() {
			r.member(c.Child(0))
		}
	case schema.Map:
		c.AppendMap()
		for range r.length() {
			r.take(1) // an entry is never null
			c.AppendEntry()
			r.member(c.MapKey())
			r.member(c.MapValue())
		}
	default:
		switch k.Width() {
		case 8:
			c.AppendInt64(int64(binary.LittleEndian.Uint64(r.take(8))))
		case 4:
			c.AppendInt32(int32(binary.LittleEndian.Uint32(r.take(4))))
		case 2:
			c.AppendInt16(int16(binary.LittleEndian.Uint16(r.take(2))))
		default:
			c.AppendInt8(int8(r.take(1)[0]))
		}
	}
}

func (r *reader) member(c *frame.ColumnBuilder) {
	if r.take(1)[0] == 0 {
		c.AppendNull()
		return
	}
	r.value(c)
}
