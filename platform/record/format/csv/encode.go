package csv

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// Encoder writes rows. Null is written as the null text; a text that equals it is
// put in quotes, and so comes back as text.
type Encoder struct {
	schema      *schema.Schema
	null        string
	delimiter   byte
	spreadsheet bool
	comma       bool   // the decimal separator is a comma
	collides    bool   // the delimiter can occur in a value that is not a string
	header      string // a row with this text would be skipped as a repeated header
}

// NewEncoder makes an encoder of a schema's rows.
func NewEncoder(s *schema.Schema, o format.Options) (*Encoder, error) {
	delimiter, err := check(s, o)
	if err != nil {
		return nil, err
	}
	e := &Encoder{schema: s, null: o.Null, delimiter: delimiter, spreadsheet: o.Spreadsheet, comma: o.DecimalComma}
	e.collides = e.comma || strings.IndexByte(Delimiters, delimiter) < 0
	if s.Len() > 1 && e.plain([]byte(s.Fields[0].Name)) {
		e.header = strings.TrimPrefix(string(e.AppendHeader(nil)), "\ufeff")
	}
	return e, nil
}

// Append implements format.Encoder.
func (e *Encoder) Append(dst []byte, cols []frame.Column, row int) []byte {
	start := len(dst)
	for i := range cols {
		if i > 0 {
			dst = append(dst, e.delimiter)
		}
		c, from := &cols[i], len(dst)
		switch {
		case c.Null(row):
			dst = append(dst, e.null...)
		case c.Type.Kind == schema.Utf8:
			dst = e.text(dst, c.BytesAt(row))
		case c.Type.Kind == schema.Binary:
			if b := c.BytesAt(row); len(b) > 0 {
				dst = e.protect(base64.StdEncoding.AppendEncode(dst, b), from)
			} else {
				dst = append(dst, '"', '"')
			}
		default:
			dst = scalar.AppendText(dst, c, row)
			if k := c.Type.Kind; e.comma && (k == schema.Decimal || k == schema.Float32 || k == schema.Float64) {
				if point := bytes.IndexByte(dst[from:], '.'); point >= 0 {
					dst[from+point] = ','
				}
			}
			dst = e.protect(dst, from)
		}
	}
	if e.header != "" && string(dst[start:]) == e.header && dst[start] != '"' {
		dst = quote(dst, start, start+len(e.schema.Fields[0].Name))
	}
	return dst
}

// protect quotes the value in dst[from:] if it contains the delimiter.
func (e *Encoder) protect(dst []byte, from int) []byte {
	if e.collides && bytes.IndexByte(dst[from:], e.delimiter) >= 0 {
		return quote(dst, from, len(dst))
	}
	return dst
}

func quote(dst []byte, from, to int) []byte {
	return slices.Insert(slices.Insert(dst, to, '"'), from, '"')
}

// AppendHeader writes the names of the columns. Spreadsheets read what follows as
// UTF-8 only behind a byte-order mark.
func (e *Encoder) AppendHeader(dst []byte) []byte {
	if e.spreadsheet {
		dst = append(dst, "\ufeff"...)
	}
	for i := range e.schema.Fields {
		if i > 0 {
			dst = append(dst, e.delimiter)
		}
		dst = e.text(dst, []byte(e.schema.Fields[i].Name))
	}
	return dst
}

// formulas are the signs by which spreadsheets take a text for a formula. With a ' in
// front it stays text.
const formulas = "=+-@\t\r\n"

// plain tells whether a text needs no quotes. The only field of a row does where it is
// blank, because an empty line is no row, or a null.
func (e *Encoder) plain(t []byte) bool {
	return string(t) != e.null && (len(e.schema.Fields) > 1 || len(trimBlanks(t)) > 0) && !bytes.HasPrefix(t, []byte("\ufeff")) &&
		bytes.IndexByte(t, e.delimiter) < 0 && bytes.IndexByte(t, '"') < 0 && bytes.IndexByte(t, '\n') < 0 && bytes.IndexByte(t, '\r') < 0
}

func (e *Encoder) text(dst, t []byte) []byte {
	formula := e.spreadsheet && len(t) > 0 && strings.IndexByte(formulas, t[0]) >= 0
	if !formula && e.plain(t) {
		return append(dst, t...)
	}
	if dst = append(dst, '"'); formula {
		dst = append(dst, '\'')
	}
	for _, c := range t {
		if c == '"' {
			dst = append(dst, '"')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
