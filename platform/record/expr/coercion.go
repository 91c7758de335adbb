package expr

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Coercion controls the implicit casts of a function's arguments.
type Coercion struct {
	Zone string // the session time zone
	// Strict sets Node.Strict where it has an effect.
	Strict bool
	// Warn, if set, is called for each implicit cast that can change a value, and for patterns that cannot work as written.
	Warn func(message, hint string)
	// Collate, if set, rewrites each call so that it applies the collation of its arguments.
	Collate func(call *Node) *Node

	assigns bool // see Node.Assigns
}

// Rescale is the function that increases the scale of a comparison's operand. A value that would exceed 38 digits becomes
// ±10^38 unscaled, which compares correctly with every value of the other operand.
const Rescale = "INCREASE SCALE"

func rescale(_ *Eval, u *unit, i int32, a []*Vector) {
	var v int128.Int
	if u.args[0].storage == inInts {
		v = int128.Of(a[0].Ints[i])
	} else {
		v = a[0].Wides[i]
	}
	scaled, ok := v.Rescale(u.args[0].node.Type.Scale, u.node.Type.Scale)
	if !ok || !scaled.Fits(sqltype.MaxPrecision) {
		scaled, _ = int128.Pow10(sqltype.MaxPrecision).Mul(int128.Of(int64(v.Sign())))
	}
	u.out.Wides[i] = scaled
}

// exceedsDecimal reports whether two types are exact numbers that no DECIMAL type can hold together. It also returns the widest
// type with the greater of their scales.
func exceedsDecimal(a, b sqltype.Type) (sqltype.Type, bool) {
	a, b = a.AsDecimal(), b.AsDecimal()
	scale := max(a.Scale, b.Scale)
	digits := max(a.Precision-a.Scale, b.Precision-b.Scale) + scale
	return sqltype.DecimalOf(sqltype.MaxPrecision, scale), a.Kind == sqltype.Decimal && b.Kind == sqltype.Decimal && digits > sqltype.MaxPrecision
}

// alignScales converts the two operands of a comparison in place if their common type cannot hold both.
func alignScales(operands []*Node) {
	to, exceeds := exceedsDecimal(operands[0].Type, operands[1].Type)
	for i, n := range operands {
		if exceeds && n.Type.Scale < to.Scale {
			operands[i], _ = Fold(&Node{Op: OpCall, Name: Rescale, Type: to.Or(n.Type.Nullable), Args: []*Node{n}})
		}
	}
}

// CheckedCast is the function that fails the row on overflow, where CAST returns NULL or wraps around.
const CheckedCast = "CHECKED CAST"

// Common returns the type for values of two types. In strict mode, a conversion to it can fail, but does not round a decimal.
func (c Coercion) Common(a, b sqltype.Type) (sqltype.Type, bool) {
	if c.Strict {
		return sqltype.CommonExact(a, b)
	}
	return sqltype.Common(a, b)
}

// Convert casts an input of an operation to the common type of all its inputs.
func (c Coercion) Convert(operation string, n *Node, common sqltype.Type) (*Node, error) {
	from, name := n.Type, castName
	if exact := from.AsDecimal(); common.Kind == sqltype.Decimal && exact.Kind == sqltype.Decimal && exact.Precision-exact.Scale > common.Precision-common.Scale {
		name = CheckedCast
	}
	if c.Warn != nil && rounds(from, common) {
		c.Warn(fmt.Sprintf("%s rounds %s to %s, because its inputs together require more than %d digits", operation, from.Plain(), common.Plain(), sqltype.MaxPrecision),
			"CAST the inputs to the same type")
	}
	return c.cast(n, common.Or(from.Nullable), name)
}

// Cast is the function Cast with the zone of c.
func (c Coercion) Cast(n *Node, to sqltype.Type) (*Node, error) {
	return c.cast(n, to.Or(to.Nullable || n.Type.Nullable), castName)
}

// TryCast is the function TryCast with the zone of c.
func (c Coercion) TryCast(n *Node, to sqltype.Type) (*Node, error) {
	return c.cast(n, to.Null(), tryCastName)
}

func rounds(from, to sqltype.Type) bool {
	if from.Kind != to.Kind {
		return false
	}
	for i := range from.Fields {
		if rounds(from.Fields[i].Type, to.Fields[i].Type) {
			return true
		}
	}
	return from.Scale > to.Scale || from.Key != nil && rounds(*from.Key, *to.Key) || from.Elem != nil && rounds(*from.Elem, *to.Elem)
}

// Widened returns the type for a value that is compared with values of type t, or is added to them. That is t, unless a
// cast to t could change the value and t is not a floating-point type.
func (c Coercion) Widened(t sqltype.Type, value *Node) sqltype.Type {
	common, ok := sqltype.Common(t, value.Type)
	if widest, exceeds := exceedsDecimal(t, value.Type); exceeds {
		common = widest
	}
	if !ok || t.Kind.Approximate() || common.Plain() == t.Plain() || survivesCast(value, t, common) {
		return t
	}
	return common.Or(t.Nullable)
}

// survivesCast reports whether a value is a constant that a cast to t does not change. The common type holds both.
func survivesCast(value *Node, t, common sqltype.Type) bool {
	narrowed, err := Cast(value, t, "UTC")
	if err != nil || narrowed.Op != OpConstant {
		return false
	}
	after, errAfter := Cast(narrowed, common, "UTC")
	before, errBefore := Cast(value, common, "UTC")
	return errAfter == nil && errBefore == nil && after.String() == before.String()
}

// clamped limits a BIGINT constant to the range of INT, so that a very large length or position does not wrap around.
func clamped(n *Node) *Node {
	if n.Op != OpConstant || n.Type.Kind != sqltype.BigInt || n.Value.Null {
		return n
	}
	return Literal(n.Type, Constant{Int: min(max(n.Value.Int, math.MinInt32), math.MaxInt32)})
}

// returnsUndeclaredNull reports whether a call can return NULL although Flink declares its result NOT NULL. Operators would
// store that NULL as zero or as an empty string.
func returnsUndeclaredNull(n *Node) bool {
	probe := *n
	switch n.Name {
	case "ELEMENT": // for an empty array
		if n.Args[0].Op == OpCall && n.Args[0].Name == "ARRAY" {
			return false
		}
	case "LPAD", "RPAD": // for empty padding
		return n.Args[2].Op != OpConstant
	case "REGEXP_REPLACE": // for an invalid pattern
		probe.Args = []*Node{Text(""), n.Args[1], Text("")}
	default:
		return false
	}
	value, constant := Fold(&probe)
	return !constant || value.IsNull()
}

// Correct returns n in the form that c requires: with Strict set where it has an effect, and with clock arithmetic that
// cannot wrap around.
func (c Coercion) Correct(n *Node) *Node {
	if n = n.widenedComparison(); c.Strict && !n.Strict && n.hasStrictForm() {
		strict := *n
		strict.Strict, n = true, &strict
	}
	return n
}
