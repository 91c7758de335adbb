// Package rowkey encodes columns as record keys, and decodes the keys of tombstones to rows.
package rowkey

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// Form is the encoding of a key.
type Form string

// The forms.
const (
	// Auto is Raw for one column and JSON for several.
	Auto Form = ""
	Raw  Form = "raw"  // the value's text, or its bytes
	JSON Form = "json" // an object with the columns of the key
)

// spec describes which columns of a schema form the key, and how the key is encoded.
type spec struct {
	columns int // the number of columns in the schema
	index   []int
	keys    *schema.Schema
	json    bool
}

func newSpec(rows *schema.Schema, columns []string, form Form) (spec, error) {
	s := spec{columns: len(rows.Fields), json: form == JSON || form == Auto && len(columns) > 1}
	var fields []schema.Field
	for _, name := range columns {
		at := rows.Index(name)
		switch {
		case at < 0:
			return s, fmt.Errorf("unknown key column %q; the columns are %s", name, strings.Join(rows.Names(), ", "))
		case !rows.Fields[at].Type.Kind.Keyable():
			return s, fmt.Errorf("column %s has type %s, which cannot be used as a key", name, rows.Fields[at].Type)
		case slices.Contains(s.index, at):
			return s, fmt.Errorf("key column %s is listed twice", name)
		}
		s.index, fields = append(s.index, at), append(fields, rows.Fields[at])
	}
	if !s.json && len(columns) != 1 {
		return s, fmt.Errorf("the raw key format requires exactly one key column, got %d; use the json key format", len(columns))
	}
	var err error
	s.keys, err = schema.New(fields...)
	return s, err
}

// Encoder writes the keys of rows. It is not safe for concurrent use.
type Encoder struct {
	spec
	values []frame.Column // the key columns
	object format.Encoder
	reader *Decoder // detects ambiguous keys; nil if there are none
}

// NewEncoder returns an encoder for a schema's rows.
func NewEncoder(rows *schema.Schema, columns []string, form Form) (*Encoder, error) {
	s, err := newSpec(rows, columns, form)
	if err != nil {
		return nil, err
	}
	// As null, NaN and the infinities would share one key.
	e := &Encoder{spec: s, values: make([]frame.Column, len(s.index)), object: json.NewEncoder(s.keys).KeepNonFinite()}
	if !s.json && form == Auto {
		e.reader = &Decoder{spec: s}
	}
	return e, nil
}

// NewEncoderWith returns an encoder that passes the key columns, in their order, to the encoder of a record format.
func NewEncoderWith(rows *schema.Schema, columns []string, keys format.Encoder) (*Encoder, error) {
	e, err := NewEncoder(rows, columns, JSON)
	if err != nil {
		return nil, err
	}
	e.object = keys
	return e, nil
}

// Load sets the columns for the following calls of Append.
func (e *Encoder) Load(columns []frame.Column) {
	for i, at := range e.index {
		e.values[i] = withoutNegativeZeros(columns[at])
	}
}

// withoutNegativeZeros returns a column in which equal floats have equal bytes. Otherwise a delete could miss its row.
func withoutNegativeZeros(c frame.Column) frame.Column {
	if c.Type == nil || c.Type.Kind != schema.Float32 && c.Type.Kind != schema.Float64 {
		return c
	}
	width, copied := 8, false
	if c.Type.Kind == schema.Float32 {
		width = 4
	}
	for i := range c.Length {
		if x := c.FloatAt(i); x == 0 && math.Signbit(x) {
			if !copied {
				c.Values, copied = slices.Clone(c.Values), true
			}
			clear(c.Values[i*width:][:width])
		}
	}
	return c
}

// Check returns the reason why the format cannot encode the key of a row, or nil. No key column may be null.
func (e *Encoder) Check(row int) error { return format.Check(e.object, e.values, row) }

// Append appends the key of a row. It returns false if a key column is null. The result is never nil, because callers use
// nil for a missing key, and the empty string is a key.
func (e *Encoder) Append(dst []byte, row int) ([]byte, bool) {
	if dst == nil {
		dst = []byte{}
	}
	for i := range e.values {
		if e.values[i].Null(row) {
			return dst, false
		}
	}
	switch {
	case e.json:
		return e.object.Append(dst, e.values, row), true
	case e.values[0].Type.Kind.VarLen():
		return append(dst, e.values[0].BytesAt(row)...), true
	}
	return scalar.AppendText(dst, &e.values[0], row), true
}

// Decoder decodes the records of an upsert stream. It delegates records with a value to another
// decoder, and decodes tombstones as deletes.
type Decoder struct {
	format.Decoder
	spec
	object *json.Decoder
	key    *batch.Builder
	record format.Record
	text   []byte

	form      Form
	members   json.Members
	canonical *Encoder // of the rows of key
	compared  [2][]byte

	emptyAsRow bool
}

// NewDecoder wraps a value decoder.
func NewDecoder(values format.Decoder, rows *schema.Schema, columns []string, form Form) (*Decoder, error) {
	return NewDecoderWith(values, rows, columns, form, format.Options{AnyText: true})
}

// NewDecoderWith is NewDecoder with the options by which JSON keys and empty values are decoded.
func NewDecoderWith(values format.Decoder, rows *schema.Schema, columns []string, form Form, o format.Options) (*Decoder, error) {
	s, err := newSpec(rows, columns, form)
	if err != nil {
		return nil, err
	}
	canonical, err := NewEncoder(s.keys, columns, JSON)
	if err != nil {
		return nil, err
	}
	object, err := json.NewDecoder(s.keys, o)
	return &Decoder{Decoder: values, spec: s, object: object, key: batch.NewBuilder(s.keys), form: form, canonical: canonical, emptyAsRow: o.EmptyAsRow}, err
}

// The change kinds of an upsert record and of a tombstone.
var (
	replaced = []batch.Kind{batch.UpdateAfter}
	gone     = []batch.Kind{batch.Delete}
)

// DecodeChanges implements format.Changes.
func (d *Decoder) DecodeChanges(b *batch.Builder, rec *format.Record) ([]batch.Kind, error) {
	if len(rec.Value) > 0 {
		if err := d.Decode(b, rec); err != nil {
			return nil, err
		}
		if d.watches(rec) {
			d.noteKey(rec, b, d.index[0])
		}
		return replaced, nil
	}
	if err := d.read(rec.Key, rec.Headers); err != nil {
		return nil, err
	}
	defer d.key.Reset()
	columns := d.key.Rows.Columns()
	if isEmptyRow(rec, d.emptyAsRow) && d.decodeEmpty(b, rec, columns) {
		return replaced, nil
	}
	if !rec.Keys.Trusts(rec.Key) {
		return nil, format.ErrForeignKey
	}
	for i := range d.columns {
		if at := slices.Index(d.index, i); at >= 0 {
			b.Column(i).AppendFrom(&columns[at], 0)
		} else {
			b.Column(i).AppendNull()
		}
	}
	return gone, nil
}

// decodeEmpty appends the row that a value of zero bytes encodes, such as a Protobuf message of defaults, if that row has
// the record's key. It reports whether it did. Any other empty value is a tombstone.
func (d *Decoder) decodeEmpty(b *batch.Builder, rec *format.Record, keys []frame.Column) bool {
	row := b.Column(0).Len()
	if d.Decoder == nil || d.Decode(b, rec) != nil {
		return false
	}
	for i, at := range d.index {
		if !bytes.Equal(key.AppendColumn(nil, &keys[i], 0, key.Inner), key.AppendColumn(nil, b.Rows.View(at), row, key.Inner)) {
			b.Rows.Truncate(row)
			return false
		}
	}
	return true
}

const invalidTombstone = "invalid tombstone key: "

// nonFinite maps the keys that sinks write for NaN and the infinities to JSON.
var nonFinite = map[string]string{"NaN": `"NaN"`, "+Inf": `"Infinity"`, "-Inf": `"-Infinity"`}

// read fills the one row of d.key.
func (d *Decoder) read(key []byte, headers map[string][]byte) error {
	if key == nil {
		return &format.Error{Reason: "the record has neither a value nor a key"}
	}
	if object, ok := d.asObject(key); ok && (d.json || Form(headers[FormHeader]) != Raw) {
		d.record.Value = object
	} else {
		typ := d.keys.Fields[0].Type
		switch {
		case typ.Kind == schema.Utf8 && !utf8.Valid(key):
			return &format.Error{Column: d.keys.Fields[0].Name, Reason: "the record's key " + format.NotUTF8}
		case typ.Kind.VarLen():
			d.key.Column(0).AppendBytes(key)
			return nil
		}
		d.text = append(json.AppendString(append(d.text[:0], '{'), []byte(d.keys.Fields[0].Name)), ':')
		if name := nonFinite[string(key)]; name != "" && (typ.Kind == schema.Float32 || typ.Kind == schema.Float64) {
			d.text = append(d.text, name...)
		} else if bare(typ.Kind) {
			if !plain(key) {
				return &format.Error{Column: d.keys.Fields[0].Name, Reason: fmt.Sprintf("the record's key %.40q is not a valid %s", key, typ)}
			}
			d.text = append(d.text, key...)
		} else {
			d.text = json.AppendString(d.text, key)
		}
		d.text = append(d.text, '}')
		d.record.Value = d.text
	}
	err := d.object.Decode(d.key, &d.record)
	if invalid, ok := errors.AsType[*format.Error](err); ok {
		return &format.Error{Column: invalid.Column, Offset: invalid.Offset, Reason: invalidTombstone + invalid.Reason}
	}
	return err
}

// bare reports whether JSON writes values of a kind without quotes.
func bare(k schema.Kind) bool {
	return k == schema.Bool || k.Integer() || k == schema.Float32 || k == schema.Float64 || k == schema.Decimal
}

// plain reports whether key contains only the characters of an unquoted JSON scalar, so it cannot be more than one value.
func plain(key []byte) bool {
	for _, c := range key {
		if (c < '0' || c > '9') && (c < 'a' || c > 'z') && c != 'E' && c != '+' && c != '-' && c != '.' {
			return false
		}
	}
	return len(key) > 0
}
