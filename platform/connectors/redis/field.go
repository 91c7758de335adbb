package redis

import (
	"errors"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// decoder parses the value of a field.
type decoder struct {
	typ  *schema.Type
	json *jsonformat.ValueDecoder // nil for scalar types
}

func newDecoder(t *schema.Type) *decoder {
	d := &decoder{typ: t}
	if t.Kind.Nested() {
		d.json = jsonformat.NewValueDecoder(t)
	}
	return d
}

// Append parses a value, which is nil if the field is absent. After an error, the caller cancels the row.
func (d *decoder) Append(to *frame.ColumnBuilder, text []byte) error {
	switch {
	case text == nil && !d.typ.Nullable:
		return errMissing
	case text == nil:
		to.AppendNull()
		return nil
	case d.json != nil:
		return d.json.Append(to, text)
	case d.typ.Kind == schema.Bool:
		b, err := strconv.ParseBool(string(text))
		if err != nil {
			return database.InvalidValue(text, "is not a valid boolean")
		}
		to.AppendBool(b)
		return nil
	case d.typ.Kind == schema.Utf8 && !utf8.Valid(text):
		return database.InvalidValue(text, "is not valid UTF-8; declare the column as BYTES")
	}
	return database.AppendScalar(to, d.typ, text)
}

var errMissing = errors.New("the field is missing, but the column is not nullable")

// encoder formats a column as the value of a field.
type encoder struct {
	json  *jsonformat.ValueEncoder
	isKey bool // the field must equal its part of the hash's name
}

func newEncoder(t *schema.Type) *encoder {
	if t.Kind.Nested() {
		return &encoder{json: jsonformat.NewValueEncoder(t)}
	}
	return &encoder{}
}

func (e *encoder) append(dst []byte, c *frame.Column, row int) []byte {
	if e.json != nil {
		return e.json.Append(dst, c, row)
	}
	if e.isKey {
		return scalar.AppendKeyText(dst, c, row)
	}
	return scalar.AppendText(dst, c, row)
}
