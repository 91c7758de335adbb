package sqlfile

import (
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// pushed gives the parts of a condition over an inner join that ask about one side
// alone to that side: what they leave out is neither kept nor joined. It gives the join
// and what is left of the condition.
func pushed(in *query.Relation, where *expr.Node) (*query.Relation, *expr.Node) {
	j, ok := in.Op.(*query.Join)
	if !ok || where == nil || j.Kind != equijoin.Inner {
		return in, where
	}
	var left, right, rest *expr.Node
	for _, part := range conditions(where, nil) {
		ofLeft, ofRight := false, false
		part.Columns(func(id string) {
			if j.Left.Find(id) != nil {
				ofLeft = true
			} else {
				ofRight = true
			}
		})
		switch {
		case ofLeft == ofRight || !neverFails(part):
			rest = both(rest, part)
		case ofLeft:
			left = both(left, part)
		default:
			right = both(right, part)
		}
	}
	if left == nil && right == nil {
		return in, where
	}
	n, out := *j, *in
	n.Left, n.Right = kept(j.Left, left), kept(j.Right, right)
	out.Op = &n
	return &out, rest
}

// conditions are those that all have to hold.
func conditions(n *expr.Node, out []*expr.Node) []*expr.Node {
	if n.Op != expr.OpCall || n.Name != "AND" {
		return append(out, n)
	}
	for _, a := range n.Args {
		out = conditions(a, out)
	}
	return out
}

// harmless are functions that have a value for every row. A condition of others stays
// where it is: it might refuse a row that the join leaves out.
var harmless = map[string]bool{"=": true, "<>": true, "<": true, "<=": true, ">": true, ">=": true, "AND": true, "OR": true, "NOT": true, "IS NULL": true, "IS NOT NULL": true}

func neverFails(n *expr.Node) bool {
	if n.Op == expr.OpCall && !harmless[n.Name] {
		return false
	}
	for _, a := range n.Args {
		if !neverFails(a) {
			return false
		}
	}
	return true
}

// kept is the rows for which a condition holds.
func kept(r *query.Relation, where *expr.Node) *query.Relation {
	if where == nil {
		return r
	}
	c := &query.Calc{In: r, Where: where}
	for _, col := range r.Columns {
		c.Values = append(c.Values, expr.Column(col.ID, col.Type))
	}
	out := *r
	out.Op = c
	return &out
}
