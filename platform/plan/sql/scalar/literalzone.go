package scalar

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// callFunction calls a built-in function. The string literals that it converts to instants use LiteralZone, and everything else
// uses Zone. Only the function knows which arguments it converts, so it is bound once for each zone.
func (b *Binder) callFunction(at syntax.Node, name string, args ...*expr.Node) (*expr.Node, error) {
	c := b.Coercion(at)
	if b.LiteralZone == "" || b.LiteralZone == b.Zone || !slices.ContainsFunc(args, isString) {
		return c.Call(name, args...)
	}
	n, err := c.Call(name, slices.Clone(args)...)
	if err != nil || n.Op == expr.OpConstant && slices.ContainsFunc(args, isTime) { // it was computed from a time, not converted
		return n, err
	}
	c.Zone, c.Warn = b.LiteralZone, nil
	other, err := c.Call(name, args...)
	if err != nil {
		return nil, err
	}
	return withInstantsOf(n, other), nil
}

func isString(n *expr.Node) bool { return n.Op == expr.OpConstant && n.Type.Kind.Text() }

func isTime(n *expr.Node) bool { return n.Type.Kind.Instant() && !n.IsNull() }

// withInstantsOf returns an expression with the constant instants of another expression of the same shape.
func withInstantsOf(n, other *expr.Node) *expr.Node {
	switch {
	case other.Op == expr.OpConstant && other.Type.Kind == sqltype.TimestampLTZ:
		return other
	case n == other || n.Op != other.Op || n.Name != other.Name || len(n.Args) != len(other.Args) || len(n.Args) == 0:
		return n
	}
	out := *n
	out.Args = make([]*expr.Node, len(n.Args))
	for i := range n.Args {
		out.Args[i] = withInstantsOf(n.Args[i], other.Args[i])
	}
	return &out
}
