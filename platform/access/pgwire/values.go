package pgwire

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/weirstream/weir/platform/access/pgwire/dialect"
)

// column is one of an answer.
type column struct {
	name string
	kind string // Weir's type
	dialect.Type
	format int16
}

// rowWriter makes rows as clients get them. It keeps its memory.
type rowWriter struct {
	columns []column
	types   *pgtype.Map
	zone    *time.Location
	source  []byte
	values  []json.RawMessage
	made    []byte // texts that do not stand in source as they are to be
	out     pgproto3.DataRow
}

// row gives a row, which comes as a list in JSON. It holds until the next call.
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

// text writes a value as Postgres does; nil is NULL.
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
	case raw[0] != '"':
		return raw, nil // a number, or JSON
	}
	inner := []byte(raw[1 : len(raw)-1])
	if bytes.IndexByte(inner, '\\') >= 0 {
		var s string
		if err := json.Unmarshal(raw, &s); err != nil {
			return nil, err
		}
		return []byte(s), nil // of texts alone: what follows has no such characters
	}
	from := len(w.made)
	switch c.OID {
	default:
		return inner, nil
	case pgtype.ByteaOID:
		b, err := base64.StdEncoding.DecodeString(string(inner))
		w.made = hex.AppendEncode(append(w.made, `\x`...), b)
		return w.made[from:], err
	case pgtype.TimestampOID:
		if at := bytes.IndexByte(inner, 'T'); at >= 0 {
			inner[at] = ' '
		}
		return inner, nil
	case pgtype.TimestamptzOID:
		at, err := time.Parse(time.RFC3339Nano, string(inner))
		if err != nil {
			return inner, nil //nolint:nilerr // years that have no such form stay as they are
		}
		w.made = at.In(w.zone).AppendFormat(w.made, "2006-01-02 15:04:05.999999Z07:00")
		if w.made[len(w.made)-1] == 'Z' {
			w.made = append(w.made[:len(w.made)-1], "+00"...)
		} else {
			w.made = bytes.TrimSuffix(w.made, []byte(":00")) // hours alone, where that is all
		}
		return w.made[from:], nil
	}
}

// recode gives a value of a type in its other form.
func recode(types *pgtype.Map, oid uint32, from, to int16, b []byte) ([]byte, error) {
	t, ok := types.TypeForOID(oid)
	if !ok {
		return nil, &refusal{code: notSupported, text: fmt.Sprintf("values of the type number %d are not known here", oid), hint: "send them as text"}
	}
	v, err := t.Codec.DecodeValue(types, oid, from, b)
	if err != nil {
		return nil, &refusal{code: badText, text: fmt.Sprintf("%q is no %s: %v", b, t.Name, err)}
	}
	out, err := types.Encode(oid, to, v, []byte{})
	if err != nil {
		return nil, fmt.Errorf("encode a value of type %s: %w", t.Name, err)
	}
	return out, nil
}

// sample is a literal of a type, to find out what a query gives before its parameters come.
func sample(kind string) string {
	switch t := dialect.TypeOf(kind); {
	case kind == "":
		return "''"
	case t.Category == "N":
		return "1"
	case t.OID == pgtype.BoolOID:
		return "TRUE"
	case t.Category == "D":
		return "CAST('2000-01-01 00:00:00' AS " + kind + ")"
	}
	return "''"
}

// literal writes a parameter's value, given as text, in Weir's SQL. Kind is Weir's type where
// it stands, which counts more than what the client calls a text.
func literal(kind, value string, zone *time.Location) (string, error) {
	switch t := dialect.TypeOf(kind); {
	case kind == "":
		return dialect.Quote(value), nil
	case t.Category == "N":
		number := strings.TrimSpace(value)
		if json.Valid([]byte(number)) && number != "" && (number[0] == '-' || number[0] >= '0' && number[0] <= '9') {
			return "(" + number + ")", nil
		}
		return "", &refusal{code: badText, text: fmt.Sprintf("%q is no number", value)}
	case t.OID == pgtype.BoolOID:
		switch strings.ToLower(strings.TrimSpace(value)) {
		case "t", "true", "1", "on", "yes", "y":
			return "TRUE", nil
		case "f", "false", "0", "off", "no", "n":
			return "FALSE", nil
		}
		return "", &refusal{code: badText, text: fmt.Sprintf("%q is neither true nor false", value)}
	case t.OID == pgtype.TimestamptzOID || t.OID == pgtype.TimestampOID:
		return "CAST(" + dialect.Quote(dialect.Moment(value, zone)) + " AS " + kind + ")", nil
	case t.Category == "D":
		return "CAST(" + dialect.Quote(value) + " AS " + kind + ")", nil
	case t.OID == pgtype.ByteaOID && strings.HasPrefix(value, `\x`):
		return "X'" + value[2:] + "'", nil
	}
	return dialect.Quote(value), nil
}
