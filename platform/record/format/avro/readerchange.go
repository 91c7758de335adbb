package avro

import (
	"reflect"
	"slices"
)

// ResolvesDifferently reports whether two reader schemas can produce different values from the same record, because a
// field that both contain has another default or other aliases. Only the given top-level fields count, or all if fields is nil.
func ResolvesDifferently(before, after *Type, fields []string) bool {
	return readerChange{}.differs(before, after, fields)
}

// readerChange contains the pairs of types that have been compared. Types can be recursive.
type readerChange map[[2]*Type]bool

func (seen readerChange) differs(a, b *Type, fields []string) bool {
	if seen[[2]*Type{a, b}] {
		return false
	}
	seen[[2]*Type{a, b}] = fields == nil
	switch {
	case a.Kind == Union:
		return slices.ContainsFunc(a.Branches, func(branch *Type) bool { return seen.differs(branch, counterpart(b, branch), fields) })
	case b.Kind == Union && counterpart(b, a) != b:
		return seen.differs(a, counterpart(b, a), fields)
	case a.Kind != b.Kind:
		return false
	case a.Kind == Enum:
		return a.Default != "" && (a.Default != b.Default || !sameNames(a.Symbols, b.Symbols))
	case a.Items != nil:
		return seen.differs(a.Items, b.Items, nil)
	}
	previous := make(map[string]Field, len(a.Fields))
	for _, f := range a.Fields {
		previous[f.Name] = f
	}
	return slices.ContainsFunc(b.Fields, func(f Field) bool {
		was, existed := previous[f.Name]
		return existed && (fields == nil || slices.Contains(fields, f.Name)) &&
			(!reflect.DeepEqual(was.Default, f.Default) || !sameNames(was.Aliases, f.Aliases) || seen.differs(was.Type, f.Type, nil))
	})
}

// counterpart returns the branch of a union that corresponds to a type. It returns t if there is none.
func counterpart(t, of *Type) *Type {
	match := t
	for _, branch := range t.Branches {
		if branch.Kind == of.Kind && (match == t || branch.Name == of.Name) {
			match = branch
		}
	}
	return match
}

func sameNames(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
