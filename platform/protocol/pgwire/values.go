package pgwire

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/record/expr"
)

// column is a result column.
type column struct {
	name string
	kind string // Weir's type
	dialect.Type
	modifier int32 // as in pg_attribute
	format   int16
}

// rowWriter encodes rows for clients. It reuses its buffers.
type rowWriter struct {
	columns []column
	types   *pgtype.Map
	zone    *time.Location
	source  []byte
	values  []json.RawMessage
	made    []byte // values that must be converted and so cannot refer to source
	out     pgproto3.DataRow
}

// row encodes a row, which is a JSON array. The result is valid until the next call.
func (w *rowWriter) row(row string) (*pgproto3.DataRow, error) {
	w.source = append(w.source[:0], row...)
	w.made, w.out.Values = w.made[:0], w.out.Values[:0]
	var err error
	if w.values, err = cut(w.source, w.values); err != nil {
		return nil, err
	}
	if len(w.values) != len(w.columns) {
		return nil, errRow
	}
	for i := range w.columns {
		c := &w.columns[i]
		b, err := w.text(c, w.values[i])
		if err == nil && b != nil && c.format == pgtype.BinaryFormatCode {
			b, err = recode(w.types, c.OID, pgtype.TextFormatCode, pgtype.BinaryFormatCode, b)
		}
		if err != nil {
			return nil, err
		}
		w.out.Values = append(w.out.Values, b)
	}
	return &w.out, nil
}

var yes, no = []byte("t"), []byte("f")

// text formats a value as PostgreSQL does. It returns nil for NULL.
func (w *rowWriter) text(c *column, raw json.RawMessage) ([]byte, error) {
	switch {
	case len(raw) == 0:
		return nil, errRow
	case raw[0] == 'n':
		return nil, nil
	case raw[0] == 't':
		return yes, nil
	case raw[0] == 'f':
		return no, nil
	case raw[0] == '[' && c.Category == "A":
		return w.array(c, raw)
	case raw[0] != '"':
		return c.number(raw), nil
	}
	inner := []byte(raw[1 : len(raw)-1])
	if bytes.IndexByte(inner, '\\') >= 0 {
		var s string
		if err := json.Unmarshal(raw, &s); err != nil {
			return nil, err
		}
		return []byte(s), nil // only strings contain escapes, not the types below
	}
	from := len(w.made)
	switch c.OID {
	default:
		return inner, nil
	case pgtype.NumericOID:
		return c.number(inner), nil
	case pgtype.ByteaOID:
		b, err := base64.StdEncoding.DecodeString(string(inner))
		w.made = hex.AppendEncode(append(w.made, `\x`...), b)
		return w.made[from:], err
	case pgtype.TimestampOID, pgtype.DateOID:
		if at := bytes.IndexByte(inner, 'T'); at >= 0 {
			inner[at] = ' '
		}
		if bytes.HasPrefix(inner, []byte("0000")) {
			return []byte(expr.PostgresEra(string(inner))), nil
		}
		return inner, nil
	case pgtype.TimestamptzOID:
		at, err := time.Parse(time.RFC3339Nano, string(inner))
		if err != nil {
			return inner, nil //nolint:nilerr // years that have no such form stay as they are
		}
		return []byte(expr.PostgresInstant(at.In(w.zone))), nil
	}
}

// number formats a number as PostgreSQL does. JSON and integers are returned unchanged.
func (c *column) number(raw []byte) []byte {
	switch {
	case c.OID == pgtype.Float4OID || c.OID == pgtype.Float8OID:
		if v, err := strconv.ParseFloat(string(raw), 8*int(c.Size)); err == nil {
			return []byte(expr.PostgresFloat(v, 8*int(c.Size)))
		}
	case c.OID == pgtype.NumericOID:
		if _, decimals, _ := bytes.Cut(raw, []byte(".")); len(decimals) >= expr.PostgresVariableScale {
			return bytes.TrimSuffix(bytes.TrimRight(raw, "0"), []byte("."))
		}
	}
	return raw
}

// array formats a JSON array of scalars as an array literal.
func (w *rowWriter) array(c *column, raw json.RawMessage) ([]byte, error) {
	values, err := cut(raw, nil)
	if err != nil {
		return nil, err
	}
	kind, _ := dialect.ElementOf(c.kind)
	element, parts := &column{kind: kind, Type: dialect.TypeOf(kind)}, make([]string, len(values))
	for i, v := range values {
		b, err := w.text(element, v)
		if err != nil {
			return nil, err
		}
		if parts[i] = "NULL"; b != nil {
			parts[i] = expr.PostgresElement(string(b))
		}
	}
	return []byte("{" + strings.Join(parts, ",") + "}"), nil
}

// recode converts a value between the text and binary formats.
func recode(types *pgtype.Map, oid uint32, from, to int16, b []byte) ([]byte, error) {
	t, ok := types.TypeForOID(oid)
	if !ok {
		return nil, &refusal{code: notSupported, text: fmt.Sprintf("the binary format of type OID %d is not supported", oid), hint: "send the value in text format"}
	}
	if _, array := t.Codec.(*pgtype.ArrayCodec); array && from == pgtype.BinaryFormatCode && len(b) >= 4 && binary.BigEndian.Uint32(b) > 1 {
		return nil, &refusal{code: notSupported, text: "multidimensional arrays are not supported"} // the decoder would flatten them
	}
	v, err := t.Codec.DecodeValue(types, oid, from, b)
	if err != nil {
		return nil, &refusal{code: badText, text: fmt.Sprintf("invalid value %q for type %s: %v", b, t.Name, err)}
	}
	out, err := types.Encode(oid, to, v, []byte{})
	if err != nil {
		return nil, fmt.Errorf("cannot encode a value of type %s: %w", t.Name, err)
	}
	return out, nil
}
