package boundaries

import (
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/weirstream/weir/platform/connectors/shared/registry/registrytest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// protoTypes are the types that protoFields use. A writer can rename whatever starts with $.
const protoTypes = `enum E { option allow_alias = true; $ZERO = 0; $ONE = 1; $UNO = 1; $NEGATIVE = -1; $LARGE = 300; }
	message Inner { optional int32 $a = 1; optional E $e = 2; repeated sint64 $list = 3; oneof choice { string $s = 4; bool $b = 5; } }`

// protoFields are declarations in which # stands for a new number, and ? for the label of a singular field.
var protoFields = []string{
	"? uint32 $f# = #;", "? uint64 $f# = #;", "? fixed32 $f# = #;", "? fixed64 $f# = #;", "? int32 $f# = #;", "? bool $f# = #;", "? string $f# = #;",
	"? E $f# = #;", "optional E $f# = #;", "? Inner $f# = #;", "repeated E $f# = #;", "repeated fixed32 $f# = #;", "repeated Inner $f# = #;",
	"map<string, Inner> $f# = #;", "map<bool, E> $f# = #;", "map<uint64, string> $f# = #;",
	"oneof o# { Inner $f# = #; int64 $g# = #1; E $h# = #2; }", "oneof o# { Inner $f# = #; Inner $g# = #1; }",
}

// protoWire returns a message with random fields in a random order. Fields repeat, and some are unknown.
func protoWire(g sample.Generator, m protoreflect.MessageDescriptor) (wire []byte) {
	for range g.IntN(3 * m.Fields().Len()) {
		f := m.Fields().Get(g.IntN(m.Fields().Len()))
		kind, value := protowire.VarintType, protowire.AppendVarint(nil, sample.Pick[uint64](g, 0, 1, 2, math.MaxUint32, math.MaxUint64))
		switch f.Kind() {
		case protoreflect.MessageKind:
			kind, value = protowire.BytesType, protowire.AppendBytes(nil, protoWire(g, f.Message()))
		case protoreflect.StringKind:
			kind, value = protowire.BytesType, protowire.AppendString(nil, sample.Pick(g, "", "a", "é"))
		case protoreflect.EnumKind:
			value = protowire.AppendVarint(nil, sample.Pick[uint64](g, 0, 1, 300, math.MaxUint64))
		case protoreflect.Fixed32Kind:
			kind, value = protowire.Fixed32Type, protowire.AppendFixed32(nil, g.Uint32())
		case protoreflect.Fixed64Kind:
			kind, value = protowire.Fixed64Type, protowire.AppendFixed64(nil, g.Uint64())
		case protoreflect.Uint32Kind:
			value = protowire.AppendVarint(nil, uint64(g.Uint32()))
		}
		if f.IsList() && kind != protowire.BytesType && g.OneIn(2) {
			kind, value = protowire.BytesType, protowire.AppendBytes(nil, slices.Repeat(value, g.IntN(3)))
		}
		wire = append(protowire.AppendTag(wire, sample.Pick(g, f.Number(), f.Number(), f.Number(), 9999), kind), value...)
	}
	return wire
}

// fromMessage converts a message as the manual describes it.
func fromMessage(m protoreflect.Message) model.Row {
	fields := m.Descriptor().Fields()
	return mapSlice(make([]bool, fields.Len()), func(i int, _ bool) model.Value {
		switch f := fields.Get(i); {
		case f.HasPresence() && !m.Has(f):
			return nil
		case f.IsList():
			list := m.Get(f).List()
			return model.Row(mapSlice(make([]bool, list.Len()), func(i int, _ bool) model.Value { return fromField(f, list.Get(i)) }))
		case f.IsMap():
			entries := model.Entries{}
			for key, v := range m.Get(f).Map().Range {
				entries = append(entries, model.Row{fromField(f.MapKey(), key.Value()), fromField(f.MapValue(), v)})
			}
			return entries
		default:
			return fromField(f, m.Get(f))
		}
	})
}

func fromField(f protoreflect.FieldDescriptor, value protoreflect.Value) model.Value {
	switch v := value.Interface().(type) {
	case protoreflect.Message:
		return fromMessage(v)
	case protoreflect.EnumNumber:
		return string(f.Enum().Values().ByNumber(v).Name())
	case uint32, uint64:
		return new(big.Rat).SetUint64(value.Uint())
	case int32:
		return int64(v)
	}
	return value.Interface()
}

// protobufEvolution compares Weir with the Protobuf library, for records whose writer has other names and more fields. The
// columns are inferred from the registry.
func protobufEvolution(t *testing.T, g sample.Generator) {
	syntax, label := `syntax = "proto3";`, ""
	if g.OneIn(3) {
		syntax, label = `syntax = "proto2";`, "optional"
	}
	fields := mapSlice(append(shuffled(g, protoFields...)[:5], "? Inner $f# = #;"), func(i int, field string) string {
		return strings.NewReplacer("#", fmt.Sprint(2+i*i*30), "?", label).Replace(field)
	})
	renamed := map[string]bool{}
	version := func(isWriter bool, text string) string {
		return regexp.MustCompile(`\$\w+`).ReplaceAllStringFunc(text, func(name string) string {
			if _, known := renamed[name]; !known {
				renamed[name] = g.OneIn(2)
			}
			if isWriter && renamed[name] {
				return "former_" + name[1:]
			}
			return name[1:]
		})
	}
	r, imports := registrytest.Start(t), g.OneIn(2)
	// add registers a version, and returns its ID and its message.
	add := func(isWriter bool, fields []string) (int, protoreflect.MessageDescriptor) {
		types, message := version(isWriter, protoTypes), version(isWriter, "message Row { "+strings.Join(fields, " ")+" }")
		s := registrytest.Schema{Kind: "PROTOBUF", Text: syntax + types + message}
		if imports {
			s.Text, s.Needed = syntax+`import "types.proto";`+message, []registrytest.Reference{{Name: "types.proto", Subject: uniqueName(), Version: 1}}
			r.Add(s.Needed[0].Subject, registrytest.Schema{Kind: "PROTOBUF", Text: syntax + types})
		}
		return r.Add("rows-value", s), compileProto(syntax + message + types)
	}
	id, writer := add(true, shuffled(g, fields...))
	_, reader := add(false, fields[1:])
	header := confluentHeader(id) + map[bool]string{true: "\x00", false: avroLong(1) + avroLong(1)}[imports]
	var records [][]byte
	var want []model.Row
	for range 20 {
		wire, m := protoWire(g, writer), dynamicpb.NewMessage(reader)
		noError(t, proto.Unmarshal(wire, m))
		records, want = append(records, []byte(header+string(wire))), append(want, fromMessage(m))
	}
	records = insertRandomly(g, records, 0, append(slices.Clone(records[0]), sample.Pick(g, "\x80", "\x00", "\xfa\x7f\x05a")...))
	decodeRegistered(t, r, options{"format": "protobuf-confluent"}, nil, records...).expect(t, fmt.Sprint(syntax, fields, renamed), want, 1)
}
