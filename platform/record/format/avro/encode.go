package avro

import (
	stdbinary "encoding/binary"

	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/typed"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// writing is the plan for encoding a value.
type writing struct {
	do       step
	by       int64 // microseconds per unit of a time
	scale    int   // fractional digits to add to a decimal
	size     int   // of a fixed
	nullable bool
	null     byte // the encoded union indexes of null and of the value
	value    byte
	in       bool   // the value is in a union
	column   int    // of a field; -1 if bytes are written instead
	bytes    []byte // a default, or the index of null in a union of several types
	parts    []writing
	index    int64            // of a branch in its union
	symbols  map[string]int64 // the indexes of an enum
	typ      *Type
	path     string // of the column, for errors
}

// Encoder writes rows as records.
type Encoder struct {
	root    writing
	frame   []byte
	canFail bool
}

// NewEncoder returns an encoder for a schema's rows. Framed records carry the schema ID from the
// options.
func NewEncoder(s *schema.Schema, o format.Options, framed bool) (*Encoder, error) {
	text := o.Schema
	if text == "" {
		var err error
		if text, err = SchemaOf(s); err != nil {
			return nil, err
		}
	}
	t, err := Parse(text)
	if err != nil {
		return nil, err
	}
	e := &Encoder{}
	if framed {
		e.frame = stdbinary.BigEndian.AppendUint32([]byte{frameMagic}, uint32(o.SchemaID))
	}
	if o.RecordKey {
		t = t.asKey(s)
	}
	switch {
	case t.infersUnionRow():
		e.root, err = writeUnionRow(t, s.Fields, "")
	case t.Kind == Record:
		e.root, err = writeFields(t, s.Fields, "")
	default:
		return nil, fmt.Errorf("the top-level Avro type is %s, expected a record", t)
	}
	e.canFail = e.root.canFail()
	return e, err
}

func writeFields(t *Type, columns []schema.Field, prefix string) (writing, error) {
	w := writing{do: record}
	for _, c := range columns {
		if t.field(c.Name) == nil {
			return w, fmt.Errorf("column %q: the schema has no such field", prefix+c.Name)
		}
	}
	for _, f := range t.Fields {
		at := slices.IndexFunc(columns, func(c schema.Field) bool { return c.Name == f.Name })
		var part writing
		var err error
		if at >= 0 {
			part, err = writeValue(f.Type, &columns[at].Type, prefix+f.Name)
		} else if part.do = standing; f.Has {
			part.bytes, err = appendDefault(nil, f.Type, f.Default)
		} else if null := f.Type.nullBranch(); null >= 0 {
			part.bytes = appendLong(nil, int64(null))
		} else {
			err = fmt.Errorf("the schema requires field %q, but no column has that name", prefix+f.Name)
		}
		if err != nil {
			return w, err
		}
		part.column = at
		w.parts = append(w.parts, part)
	}
	return w, nil
}

// microseconds maps time types to the microseconds per unit. Nanoseconds cannot represent all times.
var microseconds = map[typed.LogicalType]int64{typed.ClockMillis: 1000, typed.ClockMicros: 1, typed.Millis: 1000, typed.Micros: 1}

// writeValue plans how to encode the values of a column.
func writeValue(t *Type, c *schema.Type, path string) (w writing, err error) {
	if len(t.alternatives()) > 1 {
		return writeUnion(t, c, path)
	}
	of, null, ok := t.Nullable()
	no := func() (writing, error) {
		return w, fmt.Errorf("column %q has type %s, which cannot be written as the schema's type %s", path, sqltype.NameOf(*c), t)
	}
	if !ok && (t.Kind == Union || c.Nullable) {
		if c.Nullable && t.Kind != Union {
			return w, fmt.Errorf("column %q is nullable, but the schema has type %s: declare the column NOT NULL, or make the field a union with null", path, t)
		}
		return no()
	}
	kind := c.Kind
	switch {
	case of.Kind == Boolean && kind == schema.Bool:
		w.do = boolean
	case of.Kind == Int && of.Logical == "" && kind.Integer() && kind < schema.Int64, of.Kind == Long && kind.Integer(), of.Logical == "date" && kind == schema.Date32:
		w.do = long
	case microseconds[meanings[of.Logical]] > 0 && (meanings[of.Logical].Clock() && kind == schema.Time || meanings[of.Logical].Instant() && (kind == schema.Timestamp || kind == schema.DateTime)):
		w.do, w.by = integer, microseconds[meanings[of.Logical]]
	case of.Kind == Float && kind == schema.Float32:
		w.do = float
	case of.Kind == Double && (kind == schema.Float64 || kind == schema.Float32):
		w.do = double
	case of.Kind == String && kind == schema.Utf8, of.Kind == Bytes && of.Logical == "" && kind.VarLen():
		w.do = text
	case of.Logical == "decimal" && kind == schema.Decimal && of.Scale >= c.Scale && of.Precision-of.Scale >= c.Precision-c.Scale && of.Precision <= schema.MaxPrecision:
		w.do, w.scale = decimal, of.Scale-c.Scale
		if w.size = of.Size; of.Kind == Fixed {
			w.do = fixedDecimal
		}
	case of.Kind == Array && kind == schema.List:
		w.do, w.parts = list, make([]writing, 1)
		w.parts[0], err = writeValue(of.Items, c.Elem, path+"[]")
	case of.Kind == Map && kind == schema.Map && c.Key.Kind == schema.Utf8:
		w.do, w.parts = mapping, make([]writing, 1)
		w.parts[0], err = writeValue(of.Items, c.Elem, path+"{}")
	case of.Kind == Record && kind == schema.Struct:
		w, err = writeFields(of, c.Fields, path+".")
	case of.Kind == Enum && kind == schema.Utf8:
		w.do, w.symbols = enum, map[string]int64{}
		for i, s := range of.Symbols {
			w.symbols[s] = int64(i)
		}
	case of.Kind == Fixed && of.Logical == "" && kind == schema.Binary:
		w.do = fixed
	default:
		return no()
	}
	w.typ, w.path = of, path
	if w.in = ok; ok {
		w.nullable, w.null, w.value = c.Nullable, byte(2*null), byte(2*(1-null))
	}
	return w, err
}

// Append implements format.Encoder.
func (e *Encoder) Append(dst []byte, cols []frame.Column, row int) []byte {
	dst = append(dst, e.frame...)
	if e.root.do == union {
		return e.root.unionRow(dst, cols, row)
	}
	return e.root.fields(dst, cols, row)
}

func (w *writing) fields(dst []byte, cols []frame.Column, row int) []byte {
	for i := range w.parts {
		if p := &w.parts[i]; p.column >= 0 {
			dst = p.append(dst, &cols[p.column], row)
		} else {
			dst = append(dst, p.bytes...)
		}
	}
	return dst
}

func (w *writing) append(dst []byte, c *frame.Column, row int) []byte {
	if w.in {
		if w.nullable && c.Null(row) {
			return append(dst, w.null)
		}
		dst = append(dst, w.value)
	}
	switch w.do {
	case long:
		return appendLong(dst, c.IntAt(row))
	case integer:
		return appendLong(dst, w.time(c.IntAt(row)))
	case text:
		v := c.BytesAt(row)
		return append(appendLong(dst, int64(len(v))), v...)
	case boolean:
		if c.Bool(row) {
			return append(dst, 1)
		}
		return append(dst, 0)
	case float:
		return stdbinary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(c.FloatAt(row))))
	case double:
		return stdbinary.LittleEndian.AppendUint64(dst, math.Float64bits(c.FloatAt(row)))
	case decimal, fixedDecimal:
		return w.decimal(dst, c, row)
	case enum:
		return appendLong(dst, w.symbols[string(c.BytesAt(row))])
	case fixed:
		return append(dst, c.BytesAt(row)...)
	case selected:
		return dst
	case union, oneBranch:
		return w.union(dst, c, row)
	case list, mapping:
		return w.items(dst, c, row)
	}
	return w.fields(dst, c.Children, row)
}

// time converts microseconds to another unit. Fractions of a millisecond are rounded down.
func (w *writing) time(v int64) int64 { return sqlvalue.FloorDiv(v, w.by) }

func (w *writing) decimal(dst []byte, c *frame.Column, row int) []byte {
	v, _ := sqlvalue.DecimalAt(c, row).Rescale(0, w.scale) // writeValue has checked that it fits
	var all [16]byte
	size := typed.PutBigEndian(&all, v)
	if w.do == decimal {
		return append(appendLong(dst, int64(size)), all[16-size:]...)
	}
	for range w.size - len(all) {
		dst = append(dst, byte(v.Hi>>63))
	}
	return append(dst, all[max(len(all)-w.size, 0):]...)
}

func (w *writing) items(dst []byte, c *frame.Column, row int) []byte {
	from, to := c.Span(row)
	if to > from {
		dst = appendLong(dst, int64(to-from))
	}
	values := &c.Children[0]
	var keys *frame.Column
	if w.do == mapping {
		keys, values = &values.Children[0], &values.Children[1]
	}
	for i := from; i < to; i++ {
		if keys != nil {
			key := keys.BytesAt(i)
			dst = append(appendLong(dst, int64(len(key))), key...)
		}
		dst = w.parts[0].append(dst, values, i)
	}
	return append(dst, 0)
}
