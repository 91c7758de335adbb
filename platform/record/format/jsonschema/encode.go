package jsonschema

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/scalar"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Encoder writes rows as framed JSON.
type Encoder struct {
	doc     *document
	frame   []byte
	write   rowWriter
	scratch []byte
}

type (
	rowWriter   func(dst []byte, cols []frame.Column, row int) ([]byte, error)
	valueWriter func(dst []byte, c *frame.Column, row int) ([]byte, error) // for values other than NULL
)

// NewEncoder returns an encoder for the schema in the options, or else for the derived schema.
func NewEncoder(s *schema.Schema, o format.Options) (_ *Encoder, err error) {
	if o.Schema == "" {
		if o.Schema, err = SchemaOf(s); err != nil {
			return nil, err
		}
	}
	d, err := compile(o.Schema, o.References)
	if err != nil {
		return nil, err
	}
	if d.badPattern != nil {
		return nil, fmt.Errorf("cannot validate rows, because a pattern in the JSON Schema is not in RE2 syntax: %w", d.badPattern)
	}
	e := &Encoder{doc: d, frame: binary.BigEndian.AppendUint32([]byte{0}, uint32(o.SchemaID))}
	if o.RecordKey && d.isBareKey(s.Fields) {
		value, err := d.valueWriter(d.root, &s.Fields[0].Type, s.Fields[0].Name)
		e.write = func(dst []byte, cols []frame.Column, row int) ([]byte, error) {
			return value.orNull(dst, &cols[0], row)
		}
		return e, err
	}
	e.write, err = d.rowWriter(d.root, s.Fields, "")
	return e, err
}

// Check implements format.Checker. It validates the row against the whole schema.
func (e *Encoder) Check(cols []frame.Column, row int) (err error) {
	if e.scratch, err = e.write(e.scratch[:0], cols, row); err != nil {
		return err
	}
	tree, err := parseTree(e.scratch)
	if err != nil {
		return err
	}
	return e.doc.validate(tree)
}

// Append implements format.Encoder.
func (e *Encoder) Append(dst []byte, cols []frame.Column, row int) []byte {
	dst, _ = e.write(append(dst, e.frame...), cols, row) // Check reports the error
	return dst
}

func (w valueWriter) orNull(dst []byte, c *frame.Column, row int) ([]byte, error) {
	if c.Null(row) {
		return append(dst, typeNull...), nil
	}
	return w(dst, c, row)
}

func (d *document) rowWriter(s *shape, columns []schema.Field, path string) (_ rowWriter, err error) {
	row := schema.StructOf(columns...)
	for _, name := range s.names {
		if s.class == object && s.properties[name].required && !hasField(&row, name) {
			return nil, fmt.Errorf("the JSON Schema requires property %q, but no column has that name", join(path, name))
		}
	}
	fields := make(fieldWriters, len(columns))
	for i := range columns {
		c, f := &columns[i], &fields[i]
		of := cmp.Or(s.member(c.Name), s.valueOf(c.Name))
		if s.class == untyped {
			of = naturalShape(&c.Type)
		}
		if f.path = join(path, c.Name); of == nil {
			return nil, fmt.Errorf("column %q is not in the JSON Schema, which defines %.200s", f.path, cmp.Or(strings.Join(s.names, ", "), "no properties"))
		}
		if f.value, err = d.valueWriter(of, &c.Type, f.path); err != nil {
			return nil, err
		}
		f.name = append(json.AppendString(nil, []byte(c.Name)), ':')
		f.omitNull = !of.required && (of.options != nil || !of.accepts(nil))
	}
	if s.class == union {
		return fields.writeBranch, nil
	}
	return fields.writeObject, nil
}

// naturalShape returns the shape for a column that the schema does not describe.
func naturalShape(t *schema.Type) *shape {
	s := &shape{resolved: true}
	switch t.Kind {
	case schema.Struct:
	case schema.List:
		s.class, s.items = array, naturalShape(t.Elem)
	case schema.Map:
		s.class, s.items = dictionary, naturalShape(t.Elem)
	default:
		s.class, s.primitive = primitive, primitiveType{kind: t.Kind, precision: t.Precision, scale: t.Scale}
	}
	return s
}

type fieldWriters []struct {
	path     string
	name     []byte // with quotes and a colon
	value    valueWriter
	omitNull bool
}

func (fields fieldWriters) writeObject(dst []byte, cols []frame.Column, row int) (_ []byte, err error) {
	dst = append(dst, '{')
	for i, start := 0, len(dst); i < len(fields) && err == nil; i++ {
		if fields[i].omitNull && cols[i].Null(row) {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst, err = fields[i].value.orNull(append(dst, fields[i].name...), &cols[i], row)
	}
	return append(dst, '}'), err
}

func (fields fieldWriters) writeBranch(dst []byte, cols []frame.Column, row int) ([]byte, error) {
	chosen := 0
	for i := 1; i < len(fields); i++ {
		switch {
		case cols[i].Null(row):
		case cols[chosen].Null(row):
			chosen = i
		default:
			return dst, fmt.Errorf("columns %q and %q both have a value, but a union holds only one", fields[chosen].path, fields[i].path)
		}
	}
	return fields[chosen].value.orNull(dst, &cols[chosen], row)
}

func (d *document) valueWriter(s *shape, t *schema.Type, path string) (valueWriter, error) {
	if err := d.resolve(s, 0); err != nil {
		return nil, err
	}
	switch p := s.primitive; {
	case s.holdsJSON(t):
		return withPath(path, writeJSON), nil
	case t.Kind == schema.Struct:
		fields, err := d.rowWriter(s, t.Fields, path)
		return func(dst []byte, c *frame.Column, row int) ([]byte, error) { return fields(dst, c.Children, row) }, err
	case s.class == untyped || s.class == onlyNull:
		return d.valueWriter(naturalShape(t), t, path)
	case s.class == array && t.Kind == schema.List:
		item, err := d.valueWriter(s.items, t.Elem, path+"[]")
		return item.writeArray, err
	case s.class == dictionary && t.Kind == schema.Map && t.Key.Kind.Keyable():
		value, err := d.valueWriter(s.items, t.Elem, path+"{}")
		return mapWriter{json.NewValueEncoder(t.Key), value}.write, err
	case s.class == primitive && p.holds(t.Kind) && (p.kind != schema.Decimal || p.validScale()):
		plain := json.NewValueEncoder(t).Append
		return withPath(path, func(dst []byte, c *frame.Column, row int) ([]byte, error) { return p.write(dst, c, row, plain) }), nil
	}
	for _, b := range s.branches {
		if w, err := d.valueWriter(b, t, path); err == nil {
			return w, nil
		}
	}
	expected, err := d.column(s, nil)
	return nil, cmp.Or(err, fmt.Errorf("column %q has type %s, but the JSON Schema requires %s", path, sqltype.NameOf(*t), sqltype.NameOf(expected)))
}

func withPath(path string, w valueWriter) valueWriter {
	return func(dst []byte, c *frame.Column, row int) (_ []byte, err error) {
		if dst, err = w(dst, c, row); err != nil {
			err = fmt.Errorf("column %q: %w", path, err)
		}
		return dst, err
	}
}

func writeJSON(dst []byte, c *frame.Column, row int) ([]byte, error) {
	if err := json.Check(c.BytesAt(row)); err != nil {
		return dst, fmt.Errorf("expected JSON text, because the schema's type is not string: %w", err)
	}
	return append(dst, c.BytesAt(row)...), nil
}

func (w valueWriter) writeArray(dst []byte, c *frame.Column, row int) (_ []byte, err error) {
	dst = append(dst, '[')
	from, to := c.Span(row)
	for i := from; i < to && err == nil; i++ {
		if i > from {
			dst = append(dst, ',')
		}
		dst, err = w.orNull(dst, &c.Children[0], i)
	}
	return append(dst, ']'), err
}

type mapWriter struct {
	key   *json.ValueEncoder
	value valueWriter
}

func (w mapWriter) write(dst []byte, c *frame.Column, row int) (_ []byte, err error) {
	dst = append(dst, '{')
	from, to := c.Span(row)
	keys, values := &c.Children[0].Children[0], &c.Children[0].Children[1]
	for i := from; i < to && err == nil; i++ {
		if i > from {
			dst = append(dst, ',')
		}
		if keys.Type.Kind.VarLen() {
			dst = w.key.Append(dst, keys, i)
		} else {
			dst = append(scalar.AppendText(append(dst, '"'), keys, i), '"')
		}
		dst, err = w.value.orNull(append(dst, ':'), values, i)
	}
	return append(dst, '}'), err
}
