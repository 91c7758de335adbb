package protobuf

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// scalarColumns are the column types that hold every value of a scalar type.
var scalarColumns = map[protoreflect.Kind]schema.Type{
	protoreflect.BoolKind: schema.Of(schema.Bool), protoreflect.FloatKind: schema.Of(schema.Float32), protoreflect.DoubleKind: schema.Of(schema.Float64),
	protoreflect.Int32Kind: schema.Of(schema.Int32), protoreflect.Sint32Kind: schema.Of(schema.Int32), protoreflect.Sfixed32Kind: schema.Of(schema.Int32),
	protoreflect.Int64Kind: schema.Of(schema.Int64), protoreflect.Sint64Kind: schema.Of(schema.Int64), protoreflect.Sfixed64Kind: schema.Of(schema.Int64),
	protoreflect.Uint32Kind: schema.Of(schema.Int64), protoreflect.Fixed32Kind: schema.Of(schema.Int64),
	protoreflect.Uint64Kind: schema.DecimalOf(20, 0), protoreflect.Fixed64Kind: schema.DecimalOf(20, 0),
	protoreflect.StringKind: schema.Of(schema.Utf8), protoreflect.EnumKind: schema.Of(schema.Utf8), protoreflect.BytesKind: schema.Of(schema.Binary),
}

// Columns returns the columns for all fields of a message. They are nullable, because other versions of the schema may
// lack a field. Without the message option, rootMessage selects the message.
func Columns(s format.Schema, o format.Options) (*schema.Schema, error) {
	f, err := ParseSchema(s.Text, s.Needed...)
	if err != nil {
		return nil, err
	}
	m := rootMessage(f)
	if o.Message != "" || m == nil {
		if m, err = find(f, o.Message); err != nil {
			return nil, err
		}
	}
	fields, err := (&columnMapper{wellKnown: o.WellKnownTypes}).fields(m, 0)
	if err != nil {
		return nil, err
	}
	return schema.New(fields...)
}

// rootMessage returns the only top-level message that no other message uses, or nil.
func rootMessage(f protoreflect.FileDescriptor) (root protoreflect.MessageDescriptor) {
	used := map[protoreflect.FullName]bool{}
	for _, m := range allMessages(f.Messages()) {
		for i := range m.Fields().Len() {
			field := m.Fields().Get(i)
			if field.IsMap() {
				field = field.MapValue()
			}
			if inner := field.Message(); inner != nil && inner != m {
				used[inner.FullName()] = true
			}
		}
	}
	for i := range f.Messages().Len() {
		switch m := f.Messages().Get(i); {
		case used[m.FullName()]:
		case root != nil:
			return nil
		default:
			root = m
		}
	}
	return root
}

// columnMapper counts the fields that it has mapped, because nested messages can multiply them.
type columnMapper struct {
	count     int
	wellKnown bool // see format.Options.WellKnownTypes
}

func (c *columnMapper) fields(m protoreflect.MessageDescriptor, level int) ([]schema.Field, error) {
	if m.Fields().Len() == 0 {
		return nil, fmt.Errorf("message %s has no fields; declare the columns that you need", m.FullName())
	}
	fields := make([]schema.Field, m.Fields().Len())
	for i := range fields {
		f := m.Fields().Get(i)
		t, err := c.field(f, level+1)
		if err != nil {
			if level == 0 {
				err = fmt.Errorf("field %q: %w", f.Name(), err)
			}
			return nil, err
		}
		fields[i] = schema.Field{Name: string(f.Name()), Type: t.Null()}
	}
	return fields, nil
}

func (c *columnMapper) field(f protoreflect.FieldDescriptor, level int) (schema.Type, error) {
	switch {
	case f.IsMap():
		value, err := c.value(f.MapValue(), level+1)
		return schema.MapOf(scalarColumns[f.MapKey().Kind()], value.Null()), err
	case f.IsList():
		element, err := c.value(f, level+1)
		return schema.ListOf(element.Null()), err
	}
	return c.value(f, level)
}

func (c *columnMapper) value(f protoreflect.FieldDescriptor, level int) (schema.Type, error) {
	if c.count++; level > schema.MaxLevels || c.count > schema.MaxFields*schema.MaxLevels {
		return schema.Type{}, errors.New("the type is recursive or too deeply nested for a column; declare the columns that you need")
	}
	switch m := f.Message(); {
	case m == nil:
		return scalarColumns[f.Kind()], nil
	case f.Kind() == protoreflect.GroupKind:
		return schema.Type{}, errors.New("groups are not supported; declare the columns that you need")
	case m.FullName() == timestampMessage:
		return schema.Of(schema.Timestamp), nil
	case wrappers[m.FullName()]:
		return c.value(m.Fields().ByNumber(1), level)
	case c.wellKnown && m.FullName() == fieldMaskMessage:
		return schema.ListOf(schema.Of(schema.Utf8).Null()), nil
	case c.wellKnown && m.FullName() == decimalMessage:
		return declaredDecimal(f, conversions[decimalMessage].column), nil
	case conversions[m.FullName()] != nil && (c.wellKnown || !conversions[m.FullName()].optIn):
		return conversions[m.FullName()].column, nil
	default:
		fields, err := c.fields(m, level)
		return schema.StructOf(fields...), err
	}
}
