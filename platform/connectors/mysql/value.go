package mysql

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// encoder writes values as SQL literals.
type encoder struct {
	column *column
	json   *json.ValueEncoder // nil for scalar types
	// constructs is set if the server would round the numbers in the text of a document.
	constructs bool
	document   []byte
	mirrors    bool // a string is a value of a column with the same type
}

func newEncoder(t *schema.Type, c *column) *encoder {
	e := &encoder{column: c}
	if t.Kind.Nested() {
		e.json, e.constructs = json.NewValueEncoder(t), c.kind == "json" && hasFractions(t)
	}
	return e
}

const null = "NULL"

// value appends a value to be stored. The server converts its text to the column's type.
func (e *encoder) value(dst []byte, c *frame.Column, row int) []byte {
	switch kind := c.Type.Kind; {
	case c.Null(row):
		return append(dst, null...)
	case e.constructs:
		e.document = e.json.Append(e.document[:0], c, row)
		return appendJSONConstructor(dst, e.document)
	case e.mirrors && e.column.kind == "json" && kind == schema.Utf8 && hasDecimals(c.BytesAt(row)):
		return append(appendJSONConstructor(append(dst, "CAST("...), c.BytesAt(row)), " AS JSON)"...)
	case e.json != nil:
		return quoted(dst, func(dst []byte) []byte { return e.json.Append(dst, c, row) })
	case kind == schema.Binary:
		return append(hex.AppendEncode(append(dst, "x'"...), c.BytesAt(row)), '\'')
	case kind == schema.Bool:
		if c.Bool(row) {
			return append(dst, '1')
		}
		return append(dst, '0')
	case kind.Integer(), kind == schema.Decimal:
		return scalar.AppendText(dst, c, row)
	case e.column.kind == "bit": // the column would store the bytes of a string instead of its number
		return append(quoted(append(dst, "CAST("...), func(dst []byte) []byte { return scalar.AppendText(dst, c, row) }), " AS DECIMAL(65))"...)
	case kind == schema.Float32 && e.column.class == floats:
		// The server parses a DOUBLE first. The shortest text of a FLOAT could then be out of range, or be rounded twice.
		return append(strconv.AppendFloat(append(dst, '\''), c.FloatAt(row), 'g', -1, 64), '\'')
	case kind == schema.DateTime && e.column.zone != nil:
		return append(scalar.AppendDateTime(append(dst, '\''), toInstant(c.IntAt(row), e.column.zone)), '\'')
	case kind == schema.Timestamp: // without a time zone, so the session's applies
		return append(scalar.AppendDateTime(append(dst, '\''), c.IntAt(row)), '\'')
	}
	return quoted(dst, func(dst []byte) []byte { return scalar.AppendText(dst, c, row) })
}

// quoted appends a string literal, in which quotes and backslashes are doubled. It relies on the session's sql_mode.
func quoted(dst []byte, add func([]byte) []byte) []byte {
	dst = append(dst, '\'')
	from := len(dst)
	dst = add(dst)
	if n := bytes.Count(dst[from:], []byte{'\''}) + bytes.Count(dst[from:], []byte{'\\'}); n > 0 {
		dst = append(dst, make([]byte, n)...)
		for to, at := len(dst)-1, len(dst)-1-n; at < to; at, to = at-1, to-1 {
			if dst[to] = dst[at]; dst[at] == '\'' || dst[at] == '\\' {
				to--
				dst[to] = dst[at]
			}
		}
	}
	return append(dst, '\'')
}

// key appends a value that is compared with the column. The server would convert a string to the number that it starts with, and would
// compare strings with numbers without an index, so both sides must be of the same kind. A value that is invalid for the column's type
// becomes NULL, which equals nothing.
func (e *encoder) key(dst []byte, c *frame.Column, row int) []byte {
	kind := c.Type.Kind
	if c.Null(row) {
		return append(dst, null...)
	}
	switch e.column.class {
	case numbers, truths, floats:
		if kind == schema.Utf8 || kind == schema.Float32 || kind == schema.Float64 || kind != schema.Bool && e.column.isFixedDouble() {
			return e.numericKey(dst, kind, scalar.AppendText(nil, c, row))
		}
		return e.value(dst, c, row)
	case dates, moments, clocks:
		if kind == schema.Utf8 && !e.time(c.BytesAt(row)) {
			return append(dst, null...)
		}
	}
	if kind.Integer() || kind == schema.Decimal || kind == schema.Bool {
		return append(scalar.AppendText(append(dst, '\''), c, row), '\'')
	}
	return e.value(dst, c, row)
}

// numericKey appends the text of a value of the given kind, for a comparison with a numeric column.
func (e *encoder) numericKey(dst []byte, kind schema.Kind, text []byte) []byte {
	switch {
	case e.column.class == floats && kind != schema.Float64:
		return appendFloat(dst, number(nil, text))
	case e.column.isFixedDouble():
		return append(dst, storedDouble(text, fixedScale(e.column.full))...)
	}
	return number(dst, text)
}

// number appends text if it is a number, and NULL otherwise.
func number(dst, text []byte) []byte {
	if _, err := strconv.ParseFloat(string(text), 64); err != nil || bytes.ContainsAny(text, "_xXpPiInN") { // 0x1p-2, inf, nan
		return append(dst, null...)
	}
	return append(dst, text...)
}

// time reports whether text is a valid date or time for the column.
func (e *encoder) time(text []byte) bool {
	var p scalar.Problem
	switch e.column.class {
	case dates:
		_, p = scalar.ParseDate(text)
	case clocks:
		_, p = scalar.ParseLocal(text, schema.Time)
	default:
		_, p = scalar.ParseLocal(text, schema.DateTime)
	}
	return p == ""
}

// decoder parses values from text into a column.
type decoder struct {
	typ   *schema.Type
	class class
	zone  *time.Location
	json  *json.ValueDecoder // nil for scalar types
	exact bool               // see database.ExactFloatsField
	isKey bool
}

func newDecoder(t *schema.Type, c *column) *decoder {
	d := &decoder{typ: t, class: c.class, zone: c.zone}
	if t.Kind.Nested() {
		d.json = json.NewValueDecoder(t)
	}
	return d
}

var errBytes = errors.New("the value is not valid UTF-8; declare the column as bytes")

// Append decodes a value, which is nil for NULL. After an error, the caller cancels the row.
func (d *decoder) Append(to *frame.ColumnBuilder, text []byte) error {
	switch kind := d.typ.Kind; {
	case text == nil:
		if !d.typ.Nullable {
			return database.ErrNull
		}
		to.AppendNull()
		return nil
	case kind == schema.Bool:
		if d.exact && string(text) != "0" && string(text) != "1" {
			return database.InvalidValue(text, "does not fit a BOOLEAN")
		}
		to.AppendBool(string(text) != "0")
		return nil
	case d.exact:
		if err := database.CheckExact(kind, text); err != nil {
			return err
		}
	case kind == schema.DateTime && d.zone != nil:
		if instant, problem := scalar.ParseLocal(text, kind); problem == "" {
			local := toLocal(instant, d.zone)
			if d.isKey && toInstant(local, d.zone) != instant { // it would replace the row of the earlier instant
				return fmt.Errorf("the local time of %s UTC %w", text, errAmbiguousTime)
			}
			to.AppendInt(local)
			return nil
		}
	case d.json != nil:
		return d.json.Append(to, text)
	case kind == schema.Utf8 && !utf8.Valid(text): // a text column can contain surrogates
		return database.InvalidValue(text, errBytes)
	case kind == schema.Utf8 && d.class == floats: // it was read as a double, which has more digits than a FLOAT holds
		if value, err := strconv.ParseFloat(string(text), 32); err == nil {
			text = strconv.AppendFloat(nil, value, 'g', -1, 32)
		}
	}
	return database.AppendScalar(to, d.typ, text)
}

// newRowReader plans how the columns of a schema are read from a table.
func newRowReader(t *table, rows *schema.Schema, key []string, exactFloats bool) (*database.RowReader, []*column, error) {
	r := database.NewRowReader("mysql:"+t.name, rows, key)
	columns := make([]*column, len(rows.Fields))
	for i := range rows.Fields {
		f := &rows.Fields[i]
		c, err := t.find(f)
		if err != nil {
			return nil, nil, err
		}
		d := newDecoder(&f.Type, c)
		d.isKey = slices.Contains(key, f.Name)
		d.exact = exactFloats && (f.Type.Kind == schema.Bool || f.Type.Kind == schema.Float32 || f.Type.Kind == schema.Float64 && (c.kind == "decimal" || c.kind == "bigint"))
		r.Columns, columns[i] = append(r.Columns, d), c
	}
	return r, columns, nil
}
