package protobuf

import (
	stdbinary "encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/sqlvalue"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// writing is the plan for encoding a column as a field.
type writing struct {
	do       step
	tag      uint64
	wire     protowire.Type
	presence bool // zero values are also written
	oneof    protoreflect.OneofDescriptor
	column   int
	path     string    // of the column, for errors
	parts    []writing // of a message; the key and the value of a map; the element of a list

	encode       encodeFunc // of converted
	nullElements bool       // the list can contain NULL
}

// Encoder writes rows as messages.
type Encoder struct {
	fields []writing
	frame  []byte
	strict bool // see format.Options.StrictPresence

	canFail bool
	scratch []byte // for values that are encoded only to check them
}

// NewEncoder returns an encoder for a schema's rows. Framed records carry the schema ID from the
// options.
func NewEncoder(s *schema.Schema, o format.Options, framed bool) (*Encoder, error) {
	m, _, err := messageOf(o)
	if err != nil {
		return nil, err
	}
	e := &Encoder{strict: o.StrictPresence}
	if framed {
		e.frame = stdbinary.BigEndian.AppendUint32([]byte{0}, uint32(o.SchemaID))
		if path := pathOf(m); len(path) == 1 && path[0] == 0 {
			e.frame = append(e.frame, 0)
		} else {
			e.frame = stdbinary.AppendVarint(e.frame, int64(len(path)))
			for _, place := range path {
				e.frame = stdbinary.AppendVarint(e.frame, int64(place))
			}
		}
	}
	e.fields, err = writeMessage(m, s.Fields, "")
	e.canFail = canFail(e.fields)
	return e, err
}

func writeMessage(d protoreflect.MessageDescriptor, columns []schema.Field, prefix string) ([]writing, error) {
	var out []writing
	written := map[protoreflect.FieldNumber]bool{}
	for i := range columns {
		c := &columns[i]
		f := d.Fields().ByName(protoreflect.Name(c.Name))
		if f == nil {
			f = d.Fields().ByJSONName(c.Name)
		}
		if f == nil {
			return nil, fmt.Errorf("column %q: the Protobuf message has no field with that name", prefix+c.Name)
		}
		w, err := writeField(f, &c.Type, prefix+c.Name)
		if err != nil {
			return nil, err
		}
		if w.column = i; f.Cardinality() == protoreflect.Required && c.Type.Nullable {
			return nil, fmt.Errorf("column %q is nullable, but the field is required: declare the column NOT NULL", prefix+c.Name)
		}
		out, written[f.Number()] = append(out, w), true
	}
	for i := range d.Fields().Len() {
		if f := d.Fields().Get(i); f.Cardinality() == protoreflect.Required && !written[f.Number()] {
			return nil, fmt.Errorf("the Protobuf message has a required field %q, but no column has that name", prefix+string(f.Name()))
		}
	}
	return out, nil
}

func writeField(f protoreflect.FieldDescriptor, c *schema.Type, path string) (writing, error) {
	wire := wireOf(f)
	w := writing{wire: wire, tag: protowire.EncodeTag(f.Number(), wire), presence: f.HasPresence(), oneof: f.ContainingOneof(), path: path}
	if !f.IsList() && !f.IsMap() {
		return writeValue(w, f, c, path)
	}
	w.tag, w.wire = protowire.EncodeTag(f.Number(), protowire.BytesType), protowire.BytesType
	if f.IsMap() != (c.Kind == schema.Map) || f.IsList() != (c.Kind == schema.List) {
		return w, fmt.Errorf("column %q has type %s, but the field is repeated", path, c)
	}
	if f.IsMap() {
		key, err := writeField(f.MapKey(), c.Key, path+"{key}")
		if err != nil {
			return w, err
		}
		value, err := writeField(f.MapValue(), c.Elem, path+"{}")
		value.column = 1
		w.do, w.parts = mapping, []writing{key, value}
		return w, err
	}
	w.nullElements = c.Elem.Nullable
	e := writing{wire: wire, tag: protowire.EncodeTag(f.Number(), wire), presence: true, path: path + "[]"}
	e, err := writeValue(e, f, c.Elem, path+"[]")
	if w.do, w.parts = repeated, []writing{e}; !f.IsPacked() {
		w.wire = wire
	}
	return w, err
}

func writeValue(w writing, f protoreflect.FieldDescriptor, c *schema.Type, path string) (writing, error) {
	kind := c.Kind
	ok := false
	switch f.Kind() {
	case protoreflect.BoolKind:
		w.do, ok = boolean, kind == schema.Bool
	case protoreflect.FloatKind:
		w.do, ok = float, kind == schema.Float32
	case protoreflect.DoubleKind:
		w.do, ok = double, kind == schema.Float64 || kind == schema.Float32
	case protoreflect.StringKind:
		w.do, ok = text, kind == schema.Utf8
	case protoreflect.BytesKind:
		w.do, ok = text, kind.VarLen()
	case protoreflect.MessageKind:
		return writeNested(w, f, c, path)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		w.do, ok = integers[f.Kind()], kind.Integer()
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		w.do, ok = integers[f.Kind()], kind.Integer() && kind < schema.Int64
		if f.Enum() != nil && kind == schema.Utf8 {
			w.do, w.encode, ok = converted, enumEncoder(f.Enum()), true
		}
	case protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.Fixed32Kind, protoreflect.Fixed64Kind:
		w.do, w.encode, ok = converted, unsignedEncoder(f.Kind()), kind.Integer() || kind == schema.Decimal && c.Scale == 0
	case protoreflect.GroupKind:
		return w, fmt.Errorf("column %q: Protobuf groups are not supported", path)
	}
	if !ok {
		return w, fmt.Errorf("column %q has type %s, but the field has type %s", path, c, f.Kind())
	}
	return w, nil
}

func writeNested(w writing, f protoreflect.FieldDescriptor, c *schema.Type, path string) (writing, error) {
	var err error
	switch d := f.Message(); {
	case d.FullName() == "google.protobuf.Timestamp" && (c.Kind == schema.Timestamp || c.Kind == schema.DateTime):
		w.do = instant
	case d.FullName() == decimalMessage && c.Kind == schema.Decimal:
		w.do, w.encode = converted, decimalEncoder(declaredDecimal(f, *c))
	case conversionOf(d, c) != nil:
		w.do, w.encode = converted, conversionOf(d, c).encode
	case unwraps(d, c):
		v, err := writeField(d.Fields().ByNumber(1), c, path)
		w.do, w.parts = wrapped, []writing{v}
		return w, err
	case c.Kind == schema.Struct:
		w.do = inner
		w.parts, err = writeMessage(d, c.Fields, path+".")
	default:
		err = fmt.Errorf("column %q has type %s, but the field has type %s", path, c, d.FullName())
	}
	return w, err
}

// Append implements format.Encoder.
func (e *Encoder) Append(dst []byte, cols []frame.Column, row int) []byte {
	return appendFields(append(dst, e.frame...), e.fields, cols, row)
}

func appendFields(dst []byte, fields []writing, cols []frame.Column, row int) []byte {
	for i := range fields {
		w := &fields[i]
		if c := &cols[w.column]; !c.Null(row) {
			dst = w.append(dst, c, row)
		}
	}
	return dst
}

// append writes a field with its tag.
func (w *writing) append(dst []byte, c *frame.Column, row int) []byte {
	switch w.do {
	case repeated:
		return w.list(dst, c, row)
	case mapping:
		from, to := c.Span(row)
		entries := c.Children[0].Children
		for i := from; i < to; i++ {
			var at int
			dst, at = begin(dst, w.tag)
			dst = end(appendFields(dst, w.parts, entries, i), at)
		}
		return dst
	}
	before := len(dst)
	dst = protowire.AppendVarint(dst, w.tag)
	value := len(dst)
	dst = w.appendValue(dst, c, row)
	if !w.presence && zero(dst[value:], w.wire) {
		return dst[:before]
	}
	return dst
}

// zero reports whether a value is zero. Fields without presence omit such values.
func zero(value []byte, wire protowire.Type) bool {
	if wire == protowire.VarintType || wire == protowire.BytesType {
		return len(value) == 1 && value[0] == 0
	}
	for _, b := range value {
		if b != 0 {
			return false
		}
	}
	return true
}

func (w *writing) list(dst []byte, c *frame.Column, row int) []byte {
	from, to := c.Span(row)
	items, e := &c.Children[0], &w.parts[0]
	if w.wire == e.wire { // each value has its tag
		for i := from; i < to; i++ {
			dst = e.appendValue(protowire.AppendVarint(dst, e.tag), items, i)
		}
		return dst
	}
	if from == to {
		return dst
	}
	dst, at := begin(dst, w.tag)
	for i := from; i < to; i++ {
		dst = e.appendValue(dst, items, i)
	}
	return end(dst, at)
}

// begin appends the tag of a length-delimited field and reserves space for the length, which end fills in.
func begin(dst []byte, tag uint64) ([]byte, int) {
	dst = append(protowire.AppendVarint(dst, tag), 0)
	return dst, len(dst)
}

func end(dst []byte, at int) []byte {
	n := len(dst) - at
	if n < 0x80 {
		dst[at-1] = byte(n)
		return dst
	}
	var room [stdbinary.MaxVarintLen64]byte
	size := stdbinary.PutUvarint(room[:], uint64(n))
	dst = append(dst, room[:size-1]...)
	copy(dst[at+size-1:], dst[at:at+n])
	copy(dst[at-1:], room[:size])
	return dst
}

func (w *writing) appendValue(dst []byte, c *frame.Column, row int) []byte {
	switch w.do {
	case signed, signed32:
		return protowire.AppendVarint(dst, uint64(c.IntAt(row)))
	case zigzag:
		return protowire.AppendVarint(dst, protowire.EncodeZigZag(c.IntAt(row)))
	case sfixed32:
		return protowire.AppendFixed32(dst, uint32(c.IntAt(row)))
	case sfixed64:
		return protowire.AppendFixed64(dst, uint64(c.IntAt(row)))
	case boolean:
		return protowire.AppendVarint(dst, protowire.EncodeBool(c.Bool(row)))
	case float:
		return protowire.AppendFixed32(dst, math.Float32bits(float32(c.FloatAt(row))))
	case double:
		return protowire.AppendFixed64(dst, math.Float64bits(c.FloatAt(row)))
	case converted:
		if w.wire != protowire.BytesType {
			dst, _ = w.encode(dst, c, row) // Check has accepted the value
			return dst
		}
	case text:
		return protowire.AppendBytes(dst, c.BytesAt(row))
	}
	dst = append(dst, 0)
	at := len(dst)
	switch w.do {
	case inner:
		dst = appendFields(dst, w.parts, c.Children, row)
	case wrapped:
		dst = w.parts[0].append(dst, c, row)
	case converted:
		dst, _ = w.encode(dst, c, row) // Check has accepted the value
	case instant:
		dst = appendInstant(dst, c.IntAt(row))
	}
	return end(dst, at)
}

func appendInstant(dst []byte, micros int64) []byte {
	seconds, rest := sqlvalue.FloorDiv(micros, sqlvalue.MicrosPerSecond), sqlvalue.FloorMod(micros, sqlvalue.MicrosPerSecond)
	if seconds != 0 {
		dst = protowire.AppendVarint(append(dst, 1<<3), uint64(seconds))
	}
	if rest != 0 {
		dst = protowire.AppendVarint(append(dst, 2<<3), uint64(rest*1000))
	}
	return dst
}

// CheckText rejects a descriptor set, because a registry requires the text of a schema.
func CheckText(schema string) error {
	_, err := ParseSchema(schema)
	if err == nil && descriptorSet(schema) != nil {
		err = errors.New("a schema registry requires the text of a .proto file, not a descriptor set")
	}
	return err
}
