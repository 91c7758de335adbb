package avro

import (
	"cmp"
	"reflect"
	"slices"
)

// DecodesDifferently reports whether two schemas can produce different values from the same record. If records identify
// their own schema, the two are reader schemas and can be empty. Only the given top-level fields then count, or all if fields
// is nil.
func DecodesDifferently(before, after string, fields []string, selfDescribing bool) bool {
	a, errBefore := Parse(cmp.Or(before, after))
	b, errAfter := Parse(cmp.Or(after, before))
	c := schemaChange{seen: map[[2]*Type]bool{}, oneSided: before == "" || after == ""}
	switch {
	case errBefore != nil || errAfter != nil:
		return before != after
	case selfDescribing:
		return c.resolvesDifferently(a, b, fields)
	}
	return c.oneSided || c.changesLayout(a, b, true)
}

// schemaChange compares two schemas.
type schemaChange struct {
	seen map[[2]*Type]bool // types can be recursive
	// oneSided is set if a schema is compared with itself in place of no schema, which has no defaults or aliases.
	oneSided bool
}

// changesLayout reports whether the same bytes have another meaning. Fields can be appended to the top-level record.
func (c schemaChange) changesLayout(a, b *Type, top bool) bool {
	if a == nil || c.seen[[2]*Type{a, b}] {
		return false
	}
	c.seen[[2]*Type{a, b}] = true
	same := func(a, b *Type) bool { return !c.changesLayout(a, b, false) }
	return a.Kind != b.Kind && (a.Kind != Int || b.Kind != Long) || a.Logical != b.Logical || a.Scale != b.Scale || a.Size != b.Size ||
		!top && len(a.Fields) != len(b.Fields) || !same(a.Items, b.Items) || !isPrefix(a.Branches, b.Branches, same) ||
		!isPrefix(a.Symbols, b.Symbols, func(a, b string) bool { return a == b }) ||
		!isPrefix(a.Fields, b.Fields, func(a, b Field) bool { return a.Name == b.Name && same(a.Type, b.Type) })
}

func isPrefix[T any](prefix, list []T, equal func(a, b T) bool) bool {
	return len(prefix) <= len(list) && slices.EqualFunc(prefix, list[:len(prefix)], equal)
}

// resolvesDifferently reports whether a field has another default or other aliases, or an enum replaces other symbols.
func (c schemaChange) resolvesDifferently(a, b *Type, fields []string) bool {
	if c.seen[[2]*Type{a, b}] {
		return false
	}
	c.seen[[2]*Type{a, b}] = fields == nil
	switch {
	case a.Kind == Union:
		return slices.ContainsFunc(a.Branches, func(branch *Type) bool { return c.resolvesDifferently(branch, counterpart(b, branch), fields) })
	case b.Kind == Union && counterpart(b, a) != b:
		return c.resolvesDifferently(a, counterpart(b, a), fields)
	case a.Kind != b.Kind:
		return false
	case a.Kind == Enum:
		return a.Default != b.Default || a.Default != "" && (c.oneSided || !sameNames(a.Symbols, b.Symbols))
	case a.Items != nil:
		return c.resolvesDifferently(a.Items, b.Items, nil)
	}
	return c.fieldsResolveDifferently(a, b, fields)
}

func (c schemaChange) fieldsResolveDifferently(a, b *Type, fields []string) bool {
	pairs := map[string][2]Field{}
	for side, record := range []*Type{a, b} {
		for _, f := range record.Fields {
			pair := pairs[f.Name]
			pair[side] = f
			pairs[f.Name] = pair
		}
	}
	for name, pair := range pairs {
		was, is, inBoth := pair[0], pair[1], pair[0].Type != nil && pair[1].Type != nil
		if c.oneSided {
			was = Field{Type: was.Type}
		}
		if (fields == nil && inBoth || slices.Contains(fields, name)) &&
			(!reflect.DeepEqual(was.Default, is.Default) || !sameNames(was.Aliases, is.Aliases) || inBoth && c.resolvesDifferently(was.Type, is.Type, nil)) {
			return true
		}
	}
	return false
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
