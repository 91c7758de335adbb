package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// windowJoins recognizes joins that equate the window start and the window end of their inputs. Such a
// join emits final results and discards its state when the window ends.
func windowJoins(_ *Optimizer, root *query.Relation) *query.Relation {
	return eachJoin(root, func(r *query.Relation, j query.Join) *query.Relation {
		left, right := j.Left.Window, j.Right.Window
		if !j.Regular() || left == nil || right == nil || j.Left.Changes || j.Right.Changes {
			return r
		}
		conditions := query.Conjuncts(j.Condition)
		for _, pair := range [][2]string{{left.Start, right.Start}, {left.End, right.End}} {
			implied := impliedEquality(&j, pair)
			if implied == nil {
				return r
			}
			conditions = distinct(append(conditions, implied))
		}
		if left.Ambiguous && right.Ambiguous {
			conditions = distinct(append(conditions, predicate("=", reference(j.Left.Find(left.Time)), reference(j.Right.Find(right.Time)))))
		}
		j.Condition = query.And(conditions...)
		j.Close, j.OnlyWindowTime = [2]string{left.Time, right.Time}, true
		return r.With(&j)
	})
}

// impliedEquality returns the equality of two window columns, if the condition of the join equates them or their aliases.
func impliedEquality(j *query.Join, pair [2]string) *expr.Node {
	for _, c := range query.Conjuncts(j.Condition) {
		x, y, nullsMatch := query.Equality(c, j.Left, j.Right, "")
		switch {
		case x == nil || x.Op != expr.OpColumn || y.Op != expr.OpColumn:
		case x.Name == pair[0] && y.Name == pair[1]:
			return c
		case j.Left.WindowAliases(!nullsMatch)[x.Name] == pair[0] && j.Right.WindowAliases(!nullsMatch)[y.Name] == pair[1]:
			return predicate("=", reference(j.Left.Find(pair[0])), reference(j.Right.Find(pair[1])))
		}
	}
	return nil
}

// equatesWindows reports whether conditions equate the window of an input in a with that of an input in b.
func (g *joinGraph) equatesWindows(a, b inputSet) bool {
	var starts, ends bool
	for i := range g.conditions {
		c := &g.conditions[i]
		if c.link(a, b) != key || slices.ContainsFunc(c.node.Args, func(n *expr.Node) bool { return n.Op != expr.OpColumn }) {
			continue
		}
		start, end := true, true
		for _, column := range c.node.Args {
			in := g.inputs[g.owner[column.Name]].relation
			of := in.WindowAliases(true)[column.Name]
			start, end = start && of != "" && of == in.Window.Start, end && of != "" && of == in.Window.End
		}
		starts, ends = starts || start, ends || end
	}
	return starts && ends
}
