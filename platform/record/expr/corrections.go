package expr

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Some calls return wrong results for unusual arguments in plan versions 1 and 2. Those results must not change, because a
// retraction is computed again and has to equal the row in the state. Later versions set Node.Corrected for such a call.

// Correct returns n with Corrected set, if the plan version has the corrections and one of them affects n. It sets Strict
// likewise.
func (c Coercion) Correct(n *Node) *Node {
	if c.Corrected {
		n = n.widenedComparison()
	}
	if c.Strict && !n.Strict && n.hasStrictForm() {
		strict := *n
		strict.Strict, n = true, &strict
	}
	if !c.Corrected || n.Corrected || !n.HasCorrection() {
		return n
	}
	out := *n
	out.Corrected = true
	return &out
}

// HasCorrection reports whether the result of the node itself can depend on Corrected.
func (n *Node) HasCorrection() bool {
	if n.Op != OpCall {
		return false
	}
	switch n.Name {
	case "GREATEST", "LEAST", "ARRAY_MAX", "ARRAY_MIN", "ARRAY_SORT": // NaN was the least value
		return n.Type.Contains(sqltype.Kind.Approximate)
	case "IS DISTINCT FROM", "IS NOT DISTINCT FROM": // a nested NaN was distinct from itself
		t := &n.Args[0].Type
		return t.Kind.Nested() && t.Contains(sqltype.Kind.Approximate)
	case "MAP", "MAP_UNION": // see keyType
		return n.Type.Key.Contains(sqltype.Kind.HasEntries)
	case "ITEM":
		return n.Args[1].Type.Contains(sqltype.Kind.HasEntries)
	case "JSON_VALUE", "JSON_QUERY", "JSON_EXISTS": // a filter compared large integers as DOUBLE
		return n.Args[1].Op == OpConstant && pathFilter.MatchString(n.Args[1].Value.Text)
	case "ARRAY_SLICE": // an end before the array selected the first element
		return len(n.Args) == 3 && (n.Args[2].Op != OpConstant || n.Args[2].Value.Int < -1)
	case castName, tryCastName, CheckedCast:
		affected := isCorrectedCast(n.Args[0].Type, n.Type)
		for from, to := range NestedPairs(n.Args[0].Type, n.Type) {
			affected = affected || isCorrectedCast(from, to)
		}
		return affected
	}
	return false
}

// IsCast reports whether the node is a cast.
func (n *Node) IsCast() bool {
	return n.Op == OpCall && (n.Name == castName || n.Name == tryCastName || n.Name == CheckedCast)
}

// isCorrectedCast reports whether a cast dropped the sign of a zero, rounded twice, or used uncorrectedDecimal.
func isCorrectedCast(from, to sqltype.Type) bool {
	return from.Kind.Text() && (to.Kind.Approximate() || to.Kind == sqltype.Decimal) || from.Kind == sqltype.BigInt && to.Kind == sqltype.Float
}

// order compares two scalars for a function that returns the greatest or the least, or sorts.
func (u *unit) order(t *sqltype.Type, a, b *Constant) int {
	if !u.node.Corrected && t.Kind.Approximate() && !a.Null && !b.Null {
		return cmp.Compare(a.Real, b.Real)
	}
	return sqlvalue.Compare(t, a, b)
}

// keyType returns the type by which the keys of a map are compared. Without the correction, it is a type without maps, so
// that the order of the entries within a key counts.
func (u *unit) keyType(key *sqltype.Type) *sqltype.Type {
	if u.node.Corrected {
		return key
	}
	return &text
}

// uncorrectedDecimal returns the text that a cast without the correction parses. It accepts the sign "-+". It rejects an
// exponent beyond 1000, and a number whose digits up to the first rounded one exceed 127 bits.
func uncorrectedDecimal(s string, scale int) (string, bool) {
	const maxExponent, twoTo127 = 1000, "170141183460469231731687303715884105728"
	if rest, ok := strings.CutPrefix(s, "-+"); ok {
		s = "-" + rest
	}
	mantissa, exponent := s, 0
	if at := strings.IndexAny(s, "eE"); at >= 0 {
		mantissa = s[:at]
		exponent, _ = strconv.Atoi(s[at+1:]) // the parser rejects invalid syntax
	}
	if len(mantissa) >= len(twoTo127) {
		whole, fraction, _ := strings.Cut(mantissa, ".")
		digits := strings.TrimLeft(whole+fraction, "+-0")
		if len(digits)-max(len(fraction)-exponent-scale-1, 0) == len(twoTo127) && digits >= twoTo127 {
			return s, false
		}
	}
	return s, exponent >= -maxExponent && exponent <= maxExponent
}
