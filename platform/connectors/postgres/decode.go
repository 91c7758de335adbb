package postgres

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/format/json"
)

// decoder parses values in PostgreSQL's text format into a column. It reuses its memory and is used by one goroutine.
type decoder struct {
	typ   *schema.Type
	bytes bool               // the values are of bytea
	json  *json.ValueDecoder // nil unless the values are parsed as JSON
	items *decoder           // of an array
	round bool               // decimal places beyond the scale are rounded
	exact bool               // a FLOAT or DOUBLE is not rounded
	room  []byte

	delimiter byte // between the items
}

func newDecoder(t *schema.Type, k *kind) *decoder {
	d := &decoder{typ: t, bytes: k.oid == byteaOID}
	switch {
	case k.json() && t.Kind.Nested():
		d.json = json.NewValueDecoder(t)
	case t.Kind == schema.List:
		elem := k.elem
		if t.Elem.Kind == schema.List { // a further dimension
			elem = k
		}
		d.items, d.delimiter = newDecoder(t.Elem, elem), k.elem.delimiter
	}
	return d
}

var (
	errArray  = errors.New("is not a valid array")
	errBounds = errors.New("does not start at index 1, so its subscripts would change; declare the column as STRING")
	errDeep   = errors.New("does not have the same number of dimensions as the column")
)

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
		to.AppendBool(len(text) == 1 && text[0] == 't')
		return nil
	case kind == schema.Binary:
		return d.binary(to, text)
	case d.exact:
		if err := database.CheckExact(kind, text); err != nil {
			return err
		}
		return database.AppendScalar(to, d.typ, text)
	case d.round:
		d.room = roundNumeric(d.room[:0], text, d.typ.Scale)
		return database.AppendScalar(to, d.typ, d.room)
	case !kind.Nested():
		return database.AppendScalar(to, d.typ, text)
	case d.json != nil:
		return d.json.Append(to, text)
	}
	return d.array(to, text)
}

func (d *decoder) binary(to *frame.ColumnBuilder, text []byte) error {
	if !d.bytes {
		to.AppendBytes(text)
		return nil
	}
	digits, ok := bytes.CutPrefix(text, []byte(`\x`))
	if !ok {
		return database.InvalidValue(text, "is not a bytea value in hex format")
	}
	if size := hex.DecodedLen(len(digits)); cap(d.room) < size {
		d.room = make([]byte, size)
	}
	n, err := hex.Decode(d.room[:cap(d.room)], digits)
	if err != nil {
		return database.InvalidValue(text, "is not a bytea value in hex format")
	}
	to.AppendBytes(d.room[:n])
	return nil
}

// array reads {1,2,"a b",NULL}, or {{1,2},{3,4}} where the column has lists of lists.
func (d *decoder) array(to *frame.ColumnBuilder, text []byte) error {
	if d.items == nil {
		return database.InvalidValue(text, errArray)
	}
	if bytes.HasPrefix(text, []byte("[")) { // explicit bounds: [2:3]={1,2}
		return database.InvalidValue(text, errBounds)
	}
	rest, err := d.list(to, text)
	if err == nil && len(rest) > 0 {
		err = errArray
	}
	if err != nil {
		return database.InvalidValue(text, err)
	}
	return nil
}

// list reads one dimension and returns the remaining text.
func (d *decoder) list(to *frame.ColumnBuilder, text []byte) (rest []byte, err error) {
	if len(text) < 2 || text[0] != '{' {
		return nil, errArray
	}
	to.AppendList()
	if text = text[1:]; text[0] == '}' {
		return text[1:], nil
	}
	for items := to.Child(0); ; {
		if len(text) == 0 {
			return nil, errArray
		}
		if (text[0] == '{') != (d.items.items != nil) {
			return nil, errDeep
		}
		if text[0] == '{' {
			text, err = d.items.list(items, text)
		} else {
			var item []byte
			if item, text, err = d.item(text); err == nil {
				err = d.items.Append(items, item)
			}
		}
		switch {
		case err != nil:
			return nil, err
		case len(text) > 0 && text[0] == d.delimiter:
			text = text[1:]
		case len(text) > 0 && text[0] == '}':
			return text[1:], nil
		default:
			return nil, errArray
		}
	}
}

// item consumes the text of one element, which is nil for NULL. It is valid until the next call.
func (d *decoder) item(text []byte) (item, rest []byte, err error) {
	if text[0] != '"' {
		end := slices.IndexFunc(text, func(c byte) bool { return c == d.delimiter || c == '}' })
		if end <= 0 {
			return nil, nil, errArray
		}
		if item = text[:end]; string(item) == "NULL" {
			item = nil
		}
		return item, text[end:], nil
	}
	d.room = d.room[:0]
	for i := 1; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			if d.room == nil {
				d.room = []byte{} // an empty string is not NULL
			}
			return d.room, text[i+1:], nil
		case c == '\\' && i+1 < len(text):
			i++
			d.room = append(d.room, text[i])
		default:
			d.room = append(d.room, c)
		}
	}
	return nil, nil, errArray
}
