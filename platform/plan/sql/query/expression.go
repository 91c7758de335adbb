package query

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Conjuncts returns the operands of nested ANDs, in the order of their evaluation.
func Conjuncts(n *expr.Node) []*expr.Node { return appendConjuncts(nil, n) }

func appendConjuncts(all []*expr.Node, n *expr.Node) []*expr.Node {
	if n == nil {
		return all
	}
	if n.Op != expr.OpCall || n.Name != "AND" {
		return append(all, n)
	}
	for _, a := range n.Args {
		all = appendConjuncts(all, a)
	}
	return all
}

// And returns the conjunction of the conditions that are not nil, or nil if there are none.
func And(conditions ...*expr.Node) *expr.Node {
	conditions = slices.DeleteFunc(slices.Clone(conditions), func(n *expr.Node) bool { return n == nil })
	switch len(conditions) {
	case 0:
		return nil
	case 1:
		return conditions[0]
	}
	nullable := slices.ContainsFunc(conditions, func(n *expr.Node) bool { return n.Type.Nullable })
	return &expr.Node{Op: expr.OpCall, Name: "AND", Type: boolean.Or(nullable), Args: conditions}
}

// Substitute replaces columns by expressions.
func Substitute(n *expr.Node, values map[string]*expr.Node) *expr.Node {
	switch {
	case n == nil:
		return nil
	case n.Op == expr.OpColumn:
		return cmp.Or(values[n.Name], n)
	}
	out := *n
	out.Args = make([]*expr.Node, len(n.Args))
	for i, a := range n.Args {
		out.Args[i] = Substitute(a, values)
	}
	return &out
}

func renameAll(expressions []*expr.Node, ids map[string]string) (renamed []*expr.Node) {
	for _, n := range expressions {
		renamed = append(renamed, Rename(n, ids))
	}
	return renamed
}

// eachColumn calls visit for every column reference in an expression.
func eachColumn(n *expr.Node, visit func(*expr.Node)) {
	if n.Op == expr.OpColumn {
		visit(n)
	}
	for _, a := range n.Args {
		eachColumn(a, visit)
	}
}

// IDs returns the IDs of columns.
func IDs(columns []Column) []string {
	var out []string
	for _, c := range columns {
		out = append(out, c.ID)
	}
	return out
}

// asKey gives an untyped NULL a type, so that rows can be grouped or sorted by it.
func asKey(n *expr.Node) *expr.Node {
	if n.Type.Kind == sqltype.Null {
		return expr.NullOf(boolean.Null())
	}
	return n
}
