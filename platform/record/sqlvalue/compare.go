package sqlvalue

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// Compare returns -1, 0 or 1 for two values of a type, in the total order. NULL is the greatest value.
func Compare(t *sqltype.Type, a, b *Value) int {
	switch k := t.Kind; {
	case a.Null && b.Null:
		return 0
	case a.Null:
		return 1
	case b.Null:
		return -1
	case k.Approximate():
		return CompareFloats(a.Real, b.Real)
	case k == sqltype.Decimal:
		return a.Wide.Cmp(b.Wide)
	case k.Text(), k.Blob(), k == sqltype.Variant:
		return strings.Compare(a.Text, b.Text)
	case !k.Nested():
		return cmp.Compare(a.Int, b.Int)
	}
	x, y := orderedParts(t, a.Parts), orderedParts(t, b.Parts)
	for i := range min(len(x), len(y)) {
		if order := Compare(PartType(t, i), &x[i], &y[i]); order != 0 {
			return order
		}
	}
	return cmp.Compare(len(x), len(y))
}

// NotDistinct reports whether two values of a type belong to the same group.
func NotDistinct(t *sqltype.Type, a, b *Value) bool {
	return equalInOrder(a, b) || Compare(t, a, b) == 0
}

// Equal reports whether two values of a type are equal in SQL, except that NULL equals NULL. A value that contains NaN
// equals nothing.
func Equal(t *sqltype.Type, a, b *Value) bool {
	if equal := equalInOrder(a, b); equal || len(a.Parts) == 0 || len(a.Parts) != len(b.Parts) || !t.Contains(sqltype.Kind.HasEntries) {
		return equal
	}
	x, y := SortEntries(t, *a), SortEntries(t, *b)
	return equalInOrder(&x, &y)
}

// equalInOrder is Equal for values whose maps have their entries in the same order. It requires no type, because the
// unused fields of a Value are zero.
func equalInOrder(a, b *Value) bool {
	if a.Null || b.Null {
		return a.Null && b.Null
	}
	if a.Int != b.Int || a.Real != b.Real || a.Text != b.Text || a.Wide != b.Wide || len(a.Parts) != len(b.Parts) {
		return false
	}
	for i := range a.Parts {
		if !equalInOrder(&a.Parts[i], &b.Parts[i]) {
			return false
		}
	}
	return true
}

// SortEntries returns a value whose maps, at any depth, have their entries in the order of their keys. It does not modify
// the parts of v.
func SortEntries(t *sqltype.Type, v Value) Value {
	if len(v.Parts) == 0 || !t.Contains(sqltype.Kind.HasEntries) {
		return v
	}
	parts := make([]Value, len(v.Parts))
	for i := range parts {
		parts[i] = SortEntries(PartType(t, i), v.Parts[i])
	}
	return Value{Parts: orderedParts(t, parts)}
}

// orderedParts returns the parts of a nested value in the order in which they are compared.
func orderedParts(t *sqltype.Type, parts []Value) []Value {
	if !t.Kind.HasEntries() || len(parts) <= 2 {
		return parts
	}
	key := *PartType(t, 0)
	return slices.Concat(slices.SortedStableFunc(slices.Chunk(parts, 2), func(a, b []Value) int { return Compare(&key, &a[0], &b[0]) })...)
}
