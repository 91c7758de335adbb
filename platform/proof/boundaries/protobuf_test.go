package boundaries

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// protoFile is a random .proto file. Its first message is the row.
type protoFile struct {
	sample.Generator
	nullable bool
	// These select versions with the same encoding: one whose fields have other names, and one whose maps are repeated
	// entries, so that a key can repeat.
	renamed, entries bool
	implicit         bool // some nullable fields have no presence, or are members of a oneof
	messages         []string
}

var protoScalars = map[model.Kind][]string{
	model.Boolean: {"bool", "BoolValue"}, model.BigInt: {"int64", "sint64", "sfixed64", "Int64Value"}, model.Int: {"int32", "sint32", "sfixed32", "Int32Value"},
	model.TinyInt: {"int32"}, model.SmallInt: {"sint32"}, model.Float: {"float", "FloatValue"}, model.Double: {"double", "DoubleValue"},
	model.String: {"string", "StringValue"}, model.Char: {"string"}, model.Varchar: {"string"}, model.Variant: {"string"}, model.Bytes: {"bytes", "BytesValue"},
	model.Timestamp: {"Timestamp"}, model.TimestampLTZ: {"Timestamp"},
}

func (f *protoFile) text(types []model.Type) string {
	f.message("c", types)
	return `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; ` + strings.Join(f.messages, "\n")
}

func (f *protoFile) message(prefix string, types []model.Type) string {
	index, body := len(f.messages), ""
	f.messages = append(f.messages, "")
	oneof := len(types) // the index of its first member
	if f.implicit && len(types) > 2 && !slices.ContainsFunc(types[len(types)-2:], isRepeated) && f.OneIn(2) {
		oneof -= 2
	}
	for i, t := range types {
		name, option := fmt.Sprint(prefix, i), ""
		if i == oneof {
			body += "oneof choice { "
		}
		if f.renamed {
			name = "former_" + name
		}
		if t.Is(model.Array) && f.OneIn(2) {
			option = " [packed = false]"
		}
		optional := (prefix != "c" || i > 0) && i < oneof && (!f.implicit || f.OneIn(2))
		body += fmt.Sprintf("%s %s = %d%s; ", f.field(t, optional), name, fieldNumber(i), option)
	}
	if oneof < len(types) {
		body += "} "
	}
	f.messages[index] = fmt.Sprintf("message M%d { %s}", index, body)
	return fmt.Sprint("M", index)
}

// fieldNumber makes tags of different lengths.
func fieldNumber(i int) protoreflect.FieldNumber { return protoreflect.FieldNumber(1 + 100*i) }

func (f *protoFile) field(t model.Type, canBeNull bool) string {
	switch {
	case t.Is(model.Array):
		return "repeated " + f.typeName(t.Fields[0])
	case isMap(t):
		key, value := protoScalars[t.Fields[0].Kind][0], f.typeName(t.MapValue())
		f.messages = append(f.messages, fmt.Sprintf("message M%d { %s key = 1; %s value = 2; }", len(f.messages), key, value))
		if f.entries {
			return fmt.Sprint("repeated M", len(f.messages)-1)
		}
		return fmt.Sprintf("map<%s, %s>", key, value)
	case f.nullable && canBeNull:
		return "optional " + f.typeName(t)
	}
	return f.typeName(t)
}

func (f *protoFile) typeName(t model.Type) string {
	if t.Is(model.Struct) {
		return f.message("f", t.Fields)
	}
	name := sample.Pick(f.Generator, protoScalars[t.Kind]...)
	if name[0] <= 'Z' {
		return "google.protobuf." + name
	}
	return name
}

func compileProto(text string) protoreflect.MessageDescriptor {
	source := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"row.proto": text})}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(source)}
	return must(compiler.Compile(context.Background(), "row.proto"))[0].Messages().Get(0)
}

func protobufCodec(name string) newCodec {
	return func(g sample.Generator, tb *table, _ bool) codec {
		seed := g.Uint64()
		version := func(renamed, entries bool) string {
			return (&protoFile{Generator: sample.New(seed), nullable: tb.nullable, renamed: renamed, entries: entries, implicit: strings.Contains(tb.name, "/implicit")}).text(tb.outside)
		}
		c, header := codec{format: name, options: format.Options{Schema: version(false, false), Message: "M0"}}, ""
		if formats.IsFramed(name) {
			header, c.options.SchemaID, c.options.Schemas = confluentHeader(schemaID)+"\x00", schemaID, registry{ID: schemaID, Kind: "PROTOBUF", Text: version(g.OneIn(2), false)}
		}
		declared, wire := compileProto(c.options.Schema), compileProto(version(false, true))
		c.encode = func(row model.Row) []byte {
			m := dynamicpb.NewMessage(wire)
			setFields(g, m, tb.outside, row)
			return must(proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(header), m))
		}
		c.decode = func(data []byte) ([]model.Row, error) {
			m := dynamicpb.NewMessage(declared)
			err := proto.Unmarshal(bytes.TrimPrefix(data, []byte(header)), m)
			return []model.Row{getFields(m, tb.outside)}, err
		}
		return c
	}
}

func setFields(g sample.Generator, m protoreflect.Message, types []model.Type, row model.Row) {
	for i, v := range row {
		field, t := m.Descriptor().Fields().Get(i), types[i]
		switch {
		case v == nil:
		case t.Is(model.Array):
			for _, item := range v.(model.Row) {
				m.Mutable(field).List().Append(protoValue(g, field, t.Fields[0], item))
			}
		case isMap(t):
			for _, entry := range withRepeatedKey(g, v.(model.Entries)) {
				setFields(g, m.Mutable(field).List().AppendMutable().Message(), []model.Type{t.Fields[0], t.MapValue()}, entry)
			}
		default:
			m.Set(field, protoValue(g, field, t, v))
		}
	}
}

// timestampFields are the fields of google.protobuf.Timestamp.
var timestampFields = []model.Type{bigint, model.Of(model.Int)}

func protoValue(g sample.Generator, field protoreflect.FieldDescriptor, t model.Type, v model.Value) protoreflect.Value {
	if field.Message() != nil {
		m := dynamicpb.NewMessage(field.Message())
		switch t.Kind {
		case model.Struct:
			setFields(g, m, t.Fields, v.(model.Row))
		case model.Timestamp, model.TimestampLTZ:
			at := time.UnixMicro(v.(int64))
			setFields(g, m, timestampFields, model.Row{at.Unix(), int64(at.Nanosecond())})
		default:
			setFields(g, m, []model.Type{t}, model.Row{v})
		}
		return protoreflect.ValueOfMessage(m)
	}
	if t.Is(model.TinyInt, model.SmallInt, model.Int) {
		return protoreflect.ValueOf(int32(v.(int64)))
	}
	return protoreflect.ValueOf(avroScalar(t, v))
}

func getFields(m protoreflect.Message, types []model.Type) model.Row {
	return mapSlice(types, func(i int, t model.Type) model.Value {
		if field := m.Descriptor().Fields().Get(i); m.Has(field) || !field.HasPresence() {
			return fromProto(t, m.Get(field))
		}
		return nil
	})
}

func fromProto(t model.Type, value protoreflect.Value) model.Value {
	switch v := value.Interface().(type) {
	case protoreflect.List:
		return model.Row(mapSlice(make([]bool, v.Len()), func(i int, _ bool) model.Value { return fromProto(t.Fields[0], v.Get(i)) }))
	case protoreflect.Map:
		entries := model.Entries{}
		for key, item := range v.Range {
			entries = append(entries, model.Row{fromProto(t.Fields[0], key.Value()), fromProto(t.MapValue(), item)})
		}
		return entries
	case protoreflect.Message:
		switch t.Kind {
		case model.Struct:
			return getFields(v, t.Fields)
		case model.Timestamp, model.TimestampLTZ:
			parts := getFields(v, timestampFields)
			return time.Unix(parts[0].(int64), parts[1].(int64)).UnixMicro()
		}
		return getFields(v, []model.Type{t})[0]
	}
	return fromAvro(t, value.Interface())
}
