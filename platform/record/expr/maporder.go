package expr

import (
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// The entries of a map are stored in the order in which they were read or added, but that order is not part of its value.

const sortEntriesName = "SORT ENTRIES"

// SortEntries returns an expression in which equal maps, at any depth, also have equal bytes.
func SortEntries(n *Node) *Node {
	if !containsMap(n.Type) {
		return n
	}
	return &Node{Op: OpCall, Name: sortEntriesName, Type: n.Type, Args: []*Node{n}}
}

func sortEntries(_ *Eval, u *unit, i int32, a []*Vector) {
	u.out.Items[i] = withSortedEntries(u.node.Type, a[0].Items[i])
}

func isMap(k sqltype.Kind) bool { return k == sqltype.Map || k == sqltype.Multiset }

func containsMap(t sqltype.Type) bool { return containsKind(t, isMap) }

func withSortedEntries(t sqltype.Type, v Constant) Constant {
	if len(v.Parts) == 0 || !containsMap(t) {
		return v
	}
	parts := make([]Constant, len(v.Parts))
	for i := range parts {
		parts[i] = withSortedEntries(part(t, i), v.Parts[i])
	}
	if isMap(t.Kind) {
		key := part(t, 0)
		parts = slices.Concat(slices.SortedStableFunc(slices.Chunk(parts, 2), func(a, b []Constant) int { return pgOrder(key, &a[0], &b[0]) })...)
	}
	return Constant{Parts: parts}
}

// sameValue reports whether two values of a type are equal. NULL equals NULL.
func sameValue(t *sqltype.Type, a, b *Constant) bool {
	if equal := a.equal(b); equal || len(a.Parts) == 0 || len(a.Parts) != len(b.Parts) || !containsMap(*t) {
		return equal
	}
	x, y := withSortedEntries(*t, *a), withSortedEntries(*t, *b)
	return x.equal(&y)
}
