package expr

import (
	"iter"
	"math"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// NestedPairs yields the corresponding element, key and field types of two types, at every depth.
func NestedPairs(from, to sqltype.Type) iter.Seq2[sqltype.Type, sqltype.Type] {
	return func(yield func(from, to sqltype.Type) bool) { yieldPairs(from, to, yield) }
}

func yieldPairs(from, to sqltype.Type, yield func(from, to sqltype.Type) bool) bool {
	if from.Kind != to.Kind || !from.Kind.Nested() {
		return true
	}
	n := 1
	switch from.Kind {
	case sqltype.Row:
		n = min(len(from.Fields), len(to.Fields))
	case sqltype.Map:
		n = 2
	}
	for i := range n {
		if a, b := part(from, i), part(to, i); !yield(a, b) || !yieldPairs(a, b, yield) {
			return false
		}
	}
	return true
}

// partsAreCastable reports whether each element, key and field has a counterpart to which it can be cast.
func partsAreCastable(from, to sqltype.Type) bool {
	sameShape := func(a, b sqltype.Type) bool { return a.Kind != b.Kind || len(a.Fields) == len(b.Fields) }
	for a, b := range NestedPairs(from, to) {
		if a.Kind != sqltype.Null && (!castable(a.Kind, b.Kind) || !sameShape(a, b)) {
			return false
		}
	}
	return sameShape(from, to)
}

// CastChecked is like Cast, but fails the row if a number overflows an exact type, at any depth.
func CastChecked(n *Node, to sqltype.Type, zone string) (*Node, error) {
	overflows := canOverflow(n.Type, to)
	for a, b := range NestedPairs(n.Type, to) {
		overflows = overflows || canOverflow(a, b)
	}
	if !overflows {
		return Cast(n, to, zone)
	}
	return Coercion{Zone: zone}.cast(n, to.Or(to.Nullable || n.Type.Nullable), CheckedCast)
}

func canOverflow(from, to sqltype.Type) bool {
	switch {
	case !from.Kind.Numeric() || !to.Kind.Exact():
		return false
	case to.Kind.Integer():
		return from.Kind > to.Kind
	case from.Kind.Approximate():
		return true
	}
	from = from.AsDecimal()
	digits := from.Precision - from.Scale
	if from.Scale > to.Scale {
		digits++ // rounding can carry
	}
	return digits > to.Precision-to.Scale
}

// fitsInteger reports false if a number is cast to an integer type that cannot hold its integer part.
func fitsInteger(from, to sqltype.Type, a *Vector, i int32) bool {
	switch {
	case !to.Kind.Integer() || !from.Kind.Numeric():
		return true
	case from.Kind.Approximate():
		return float64(sqlvalue.SaturateFloat(a.Reals[i], to.Kind)) == math.Trunc(a.Reals[i]) && a.Reals[i] < 1<<63
	case from.Kind == sqltype.Decimal:
		whole, _ := a.Wides[i].QuoRem(int128.Pow10(from.Scale))
		return whole == int128.Of(sqlvalue.WrapInt(int64(whole.Lo), to.Kind))
	}
	return sqlvalue.FitsInt(a.Ints[i], to.Kind)
}
