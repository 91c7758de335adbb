package json

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// Encoder writes rows as JSON objects with the schema's names in its order.
// Nulls are written as null, and so are NaN and infinities, which JSON has not.
type Encoder struct {
	names []label // `{"a":` and `,"b":`
	types []written
}

// written is a type with the names of its members made ready.
type written struct {
	names []label
	types []written
	// fraction makes floating-point values always have a fraction or an exponent.
	fraction bool
	// nonFinite makes NaN and the infinities strings instead of null.
	nonFinite bool
}

// label is the text before a member's value.
type label struct {
	text  string
	short [16]byte // the start of text, which is copied without a call
}

func newLabel(text string) label {
	l := label{text: text}
	copy(l.short[:], text)
	return l
}

// appendTo can overwrite spare capacity.
func (l *label) appendTo(dst []byte) []byte {
	at := len(dst)
	if len(l.text) > len(l.short) || cap(dst)-at < len(l.short) {
		return append(dst, l.text...)
	}
	*(*[16]byte)(dst[at:cap(dst)]) = l.short
	return dst[:at+len(l.text)]
}

// NewEncoder makes an encoder of a schema's rows.
func NewEncoder(s *schema.Schema) *Encoder {
	w := prepare(s.Fields)
	return &Encoder{w.names, w.types}
}

// With applies the format options, and returns e.
func (e *Encoder) With(o format.Options) *Encoder {
	if o.NonFinite {
		e.KeepNonFinite()
	}
	return e
}

// KeepFractions makes e write integral floating-point values as 1.0 rather than 1, for readers that infer types from
// values. It returns e.
func (e *Encoder) KeepFractions() *Encoder {
	eachType(e.types, func(w *written) { w.fraction = true })
	return e
}

// KeepNonFinite makes e write "NaN", "Infinity" and "-Infinity" rather than null. It returns e.
func (e *Encoder) KeepNonFinite() *Encoder {
	eachType(e.types, func(w *written) { w.nonFinite = true })
	return e
}

func eachType(types []written, visit func(*written)) {
	for i := range types {
		visit(&types[i])
		eachType(types[i].types, visit)
	}
}

func prepare(fields []schema.Field) written {
	var w written
	for i := range fields {
		before := ","
		if i == 0 {
			before = "{"
		}
		w.names = append(w.names, newLabel(before+string(AppendString(nil, []byte(fields[i].Name)))+":"))
		w.types = append(w.types, prepareType(&fields[i].Type))
	}
	return w
}

func prepareType(t *schema.Type) written {
	switch t.Kind {
	case schema.Struct:
		return prepare(t.Fields)
	case schema.List:
		return written{types: []written{prepareType(t.Elem)}}
	case schema.Map:
		return written{types: []written{prepareType(t.Elem), prepareType(t.Key)}}
	}
	return written{}
}

// Append implements format.Encoder.
func (e *Encoder) Append(dst []byte, cols []frame.Column, row int) []byte {
	for i := range cols {
		dst = e.names[i].appendTo(dst)
		dst = appendValue(dst, &e.types[i], &cols[i], row)
	}
	return append(dst, '}')
}

func appendValue(dst []byte, w *written, c *frame.Column, row int) []byte {
	if c.Null(row) {
		return append(dst, "null"...)
	}
	switch c.Type.Kind {
	case schema.Int64, schema.Int32:
		return appendInt(dst, c.IntAt(row))
	case schema.Utf8:
		return AppendString(dst, c.BytesAt(row))
	case schema.Binary:
		dst = append(dst, '"')
		dst = base64.StdEncoding.AppendEncode(dst, c.BytesAt(row))
		return append(dst, '"')
	case schema.Date32, schema.Timestamp, schema.DateTime, schema.Time:
		dst = append(dst, '"')
		dst = scalar.AppendText(dst, c, row)
		return append(dst, '"')
	case schema.Float64:
		return w.appendFloat(dst, c.FloatAt(row), 64)
	case schema.Float32:
		return w.appendFloat(dst, c.FloatAt(row), 32)
	case schema.List:
		from, to := c.Span(row)
		dst = append(dst, '[')
		for i := from; i < to; i++ {
			if i > from {
				dst = append(dst, ',')
			}
			dst = appendValue(dst, &w.types[0], &c.Children[0], i)
		}
		return append(dst, ']')
	case schema.Struct:
		for i := range c.Children {
			dst = w.names[i].appendTo(dst)
			dst = appendValue(dst, &w.types[i], &c.Children[i], row)
		}
		return append(dst, '}')
	case schema.Map:
		return appendMap(dst, w, c, row)
	}
	return scalar.AppendText(dst, c, row)
}

func appendMap(dst []byte, w *written, c *frame.Column, row int) []byte {
	from, to := c.Span(row)
	keys, values := &c.Children[0].Children[0], &c.Children[0].Children[1]
	dst = append(dst, '{')
	for i := from; i < to; i++ {
		if i > from {
			dst = append(dst, ',')
		}
		switch keys.Type.Kind {
		case schema.Utf8:
			dst = AppendString(dst, keys.BytesAt(i))
		case schema.Binary:
			dst = append(dst, '"')
			dst = base64.StdEncoding.AppendEncode(dst, keys.BytesAt(i))
			dst = append(dst, '"')
		case schema.List, schema.Struct, schema.Map: // a name must be a string, so it contains the key's JSON
			dst = AppendString(dst, appendValue(nil, &w.types[1], keys, i))
		default:
			dst = append(dst, '"')
			dst = scalar.AppendText(dst, keys, i)
			dst = append(dst, '"')
		}
		dst = append(dst, ':')
		dst = appendValue(dst, &w.types[0], values, i)
	}
	return append(dst, '}')
}

func (w *written) appendFloat(dst []byte, f float64, size int) []byte {
	switch {
	case !math.IsNaN(f) && !math.IsInf(f, 0):
	case !w.nonFinite:
		return append(dst, "null"...)
	case f > 0:
		return append(dst, `"Infinity"`...)
	case f < 0:
		return append(dst, `"-Infinity"`...)
	default:
		return append(dst, `"NaN"`...)
	}
	from := len(dst)
	if size == 64 {
		dst = appendFloat64(dst, f)
	} else {
		dst = strconv.AppendFloat(dst, f, 'g', -1, size)
	}
	if w.fraction && !bytes.ContainsAny(dst[from:], ".e") {
		dst = append(dst, ".0"...)
	}
	return dst
}

const hex = "0123456789abcdef"

// AppendString writes text as a JSON string.
func AppendString(dst, t []byte) []byte {
	dst = append(dst, '"')
	start := 0
	for i := plainPrefix(t); i < len(t); {
		if i+8 <= len(t) && specials(binary.LittleEndian.Uint64(t[i:])) == 0 {
			i += 8
			continue
		}
		c := t[i]
		if c >= 0x20 && c != '"' && c != '\\' {
			i++
			continue
		}
		dst = append(dst, t[start:i]...)
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', c)
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\r':
			dst = append(dst, '\\', 'r')
		case '\t':
			dst = append(dst, '\\', 't')
		default:
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
		i++
		start = i
	}
	dst = append(dst, t[start:]...)
	return append(dst, '"')
}
