package expr

import "github.com/weirstream/weir/platform/record/sqltype"

const positiveZerosName = "POSITIVE ZEROS"

// PositiveZeros returns an expression that replaces -0.0 by 0.0, at any depth. It returns n itself if its type contains no
// floating-point number.
func PositiveZeros(n *Node) *Node {
	switch {
	case !containsKind(n.Type, func(k sqltype.Kind) bool { return k == sqltype.Float || k == sqltype.Double }):
		return n
	case n.Type.Kind.Nested():
		return &Node{Op: OpCall, Name: positiveZerosName, Type: n.Type, Args: []*Node{n}}
	}
	// In IEEE 754, -0.0 + 0.0 is 0.0.
	return &Node{Op: OpCall, Name: "+", Type: n.Type, Args: []*Node{n, Literal(n.Type.Or(false), Constant{})}}
}

func positiveZeros(_ *Eval, u *unit, i int32, a []*Vector) {
	u.out.Items[i] = withPositiveZeros(a[0].Items[i])
}

func withPositiveZeros(v Constant) Constant {
	if v.Real == 0 {
		v.Real = 0
	}
	if len(v.Parts) > 0 {
		parts := make([]Constant, len(v.Parts))
		for i := range parts {
			parts[i] = withPositiveZeros(v.Parts[i])
		}
		v.Parts = parts
	}
	return v
}
