package sqlite

import (
	"errors"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/scalar"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// binder binds a column's values to statements. Numbers and bytes use SQLite's corresponding types, and all other values are text.
type binder struct {
	json *json.ValueEncoder // nil for scalar types
	room []byte
}

func newBinder(t *schema.Type) *binder {
	if t.Kind.Nested() {
		return &binder{json: json.NewValueEncoder(t)}
	}
	return &binder{}
}

func (b *binder) bind(s *sqlite3.Stmt, param int, c *frame.Column, row int) error {
	switch kind := c.Type.Kind; {
	case c.Null(row):
		return s.BindNull(param)
	case b.json != nil:
		b.room = b.json.Append(b.room[:0], c, row)
	case kind == schema.Bool:
		return s.BindBool(param, c.Bool(row))
	case kind.Integer():
		return s.BindInt64(param, c.IntAt(row))
	case isFloat(kind) && !math.IsNaN(c.FloatAt(row)): // SQLite would store NaN as NULL
		return s.BindFloat(param, c.FloatAt(row))
	case kind == schema.Binary:
		if text := c.BytesAt(row); len(text) > 0 {
			return s.BindBlob(param, text)
		}
		return s.BindZeroBlob(param, 0)
	default:
		b.room = scalar.AppendText(b.room[:0], c, row)
	}
	return s.BindRawText(param, b.room)
}

// texts holds the values of a row as text. They are valid until the next row.
type texts struct {
	values [][]byte
	room   []byte // never nil, because a nil value is NULL
	timed  []bool // integers in these columns are seconds since 1970
}

// newTexts returns a texts for the columns of a schema and a number of additional columns.
func newTexts(rows *schema.Schema, more int) *texts {
	t := &texts{room: []byte{}, values: make([][]byte, len(rows.Fields)+more), timed: make([]bool, len(rows.Fields)+more)}
	for i := range rows.Fields {
		t.timed[i] = isTimed(rows.Fields[i].Type.Kind)
	}
	return t
}

func isFloat(kind schema.Kind) bool { return kind == schema.Float32 || kind == schema.Float64 }

func isTimed(kind schema.Kind) bool {
	return kind == schema.Timestamp || kind == schema.DateTime || kind == schema.Date32
}

// isEpochSeconds reports whether a number of seconds can be converted to microseconds.
func isEpochSeconds(n int64) bool {
	_, fits := sqlvalue.Micros(n, sqlvalue.MicrosPerSecond)
	return fits
}

func (t *texts) read(s *sqlite3.Stmt) [][]byte {
	t.room = t.room[:0]
	for i := range t.values {
		from, kind := len(t.room), s.ColumnType(i)
		if kind == sqlite3.NULL {
			t.values[i] = nil
			continue
		}
		t.room = appendStored(t.room, resultColumn{s, i}, kind, t.timed[i])
		t.values[i] = t.room[from:len(t.room):len(t.room)]
	}
	return t.values
}

// storedValue is a function argument or a column of a result.
type storedValue interface {
	Int64() int64
	Float() float64
	RawBlob() []byte
	RawText() []byte
}

// resultColumn saves the call into SQLite that Stmt.ColumnValue makes for each value.
type resultColumn struct {
	stmt  *sqlite3.Stmt
	index int
}

func (c resultColumn) Int64() int64    { return c.stmt.ColumnInt64(c.index) }
func (c resultColumn) Float() float64  { return c.stmt.ColumnFloat(c.index) }
func (c resultColumn) RawBlob() []byte { return c.stmt.ColumnRawBlob(c.index) }
func (c resultColumn) RawText() []byte { return c.stmt.ColumnRawText(c.index) }

// appendStored appends the text of a value that is not NULL.
func appendStored[V storedValue](dst []byte, v V, kind sqlite3.Datatype, timed bool) []byte {
	switch {
	case kind == sqlite3.INTEGER && timed && isEpochSeconds(v.Int64()):
		return scalar.AppendDateTime(dst, v.Int64()*sqlvalue.MicrosPerSecond)
	case kind == sqlite3.INTEGER:
		return strconv.AppendInt(dst, v.Int64(), 10)
	case kind == sqlite3.FLOAT:
		return strconv.AppendFloat(dst, v.Float(), 'g', -1, 64)
	case kind == sqlite3.BLOB:
		return append(dst, v.RawBlob()...)
	}
	return append(dst, v.RawText()...)
}

// decoder parses values from text into a column.
type decoder struct {
	typ  *schema.Type
	json *json.ValueDecoder // nil for scalar types
}

func newDecoder(t *schema.Type) *decoder {
	if t.Kind.Nested() {
		return &decoder{typ: t, json: json.NewValueDecoder(t)}
	}
	return &decoder{typ: t}
}

var errBytes = errors.New("the value is not valid UTF-8; declare the column as BYTES")

// Append decodes a value, which is nil for NULL. After an error, the caller cancels the row.
func (d *decoder) Append(to *frame.ColumnBuilder, text []byte) error {
	switch kind := d.typ.Kind; {
	case text == nil && !d.typ.Nullable:
		return database.ErrNull
	case text == nil:
		to.AppendNull()
		return nil
	case d.json != nil:
		return d.json.Append(to, text)
	case kind == schema.Bool:
		truth, err := strconv.ParseBool(string(text))
		if err != nil {
			return database.InvalidValue(text, "is neither true nor false")
		}
		to.AppendBool(truth)
		return nil
	case kind == schema.Utf8 && !utf8.Valid(text):
		return database.InvalidValue(text, errBytes)
	case kind == schema.Date32 && len(text) > len("2006-01-02"): // a timestamp starts with its date
		text = text[:len("2006-01-02")]
	}
	return database.AppendScalar(to, d.typ, text)
}

func newRowReader(t *table, rows *schema.Schema) *database.RowReader {
	r := database.NewRowReader("sqlite:"+t.name, rows, nil)
	for i := range rows.Fields {
		r.Columns = append(r.Columns, newDecoder(&rows.Fields[i].Type))
	}
	return r
}
