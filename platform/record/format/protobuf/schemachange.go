package protobuf

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// DecodesDifferently reports whether two schemas can produce different values for the columns from the same record. If only one
// schema is set or valid, it reports true.
func DecodesDifferently(before, after, message string, columns []string) bool {
	old, errOld := ParseSchema(before)
	now, errNow := ParseSchema(after)
	if errOld != nil || errNow != nil || before == "" || after == "" {
		return before != after
	}
	messages := allMessages(old.Messages()) // without a name, a record can have any type
	if m, err := find(old, message); err == nil {
		messages = []protoreflect.MessageDescriptor{m}
	}
	seen := schemaChange{}
	return slices.ContainsFunc(messages, func(a protoreflect.MessageDescriptor) bool {
		b, err := find(now, string(a.FullName()))
		if err != nil {
			b, _ = find(now, message) // the only message was renamed; otherwise, b has no fields
		}
		return slices.ContainsFunc(columns, func(name string) bool { return seen.differs(fieldNamed(a, name), fieldNamed(b, name)) })
	})
}

// schemaChange contains the pairs of fields that have been compared. Messages can be recursive.
type schemaChange map[[2]protoreflect.FieldDescriptor]bool

// widerKinds contains the types whose values a wider type decodes unchanged.
var widerKinds = map[protoreflect.Kind]protoreflect.Kind{
	protoreflect.Int32Kind: protoreflect.Int64Kind, protoreflect.Uint32Kind: protoreflect.Uint64Kind, protoreflect.Sint32Kind: protoreflect.Sint64Kind,
}

func (seen schemaChange) differs(a, b protoreflect.FieldDescriptor) bool {
	pair := [2]protoreflect.FieldDescriptor{a, b}
	if a == nil || b == nil || seen[pair] {
		return (a == nil) != (b == nil)
	}
	seen[pair] = true
	switch {
	case a.Number() != b.Number(), a.IsList() != b.IsList(), a.HasPresence() != b.HasPresence(), a.Kind() != b.Kind() && widerKinds[a.Kind()] != b.Kind():
		return true
	case a.Enum() != nil:
		return relabels(a.Enum().Values(), b.Enum().Values())
	case a.Message() != nil:
		fields := a.Message().Fields()
		for i := range fields.Len() {
			if f := fields.Get(i); seen.differs(f, b.Message().Fields().ByName(f.Name())) {
				return true
			}
		}
	}
	return false
}

// relabels reports whether an enum value was renamed or removed.
func relabels(before, after protoreflect.EnumValueDescriptors) bool {
	for i := range before.Len() {
		number := before.Get(i).Number()
		if v := after.ByNumber(number); v == nil || v.Name() != before.ByNumber(number).Name() {
			return true
		}
	}
	return false
}
