package query

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
)

// FrozenClock returns the name of a function for the current time that a plan evaluates only once per row, or "" if there
// is none. PROCTIME() and the computed columns of tables are exempt, because they denote the time of arrival.
func FrozenClock(root *Relation) (name string) {
	root.Walk(func(r *Relation) { name = cmp.Or(name, clockIn(queryExpressions(r))) })
	return name
}

// HasFrozenCondition reports whether a plan evaluates a condition on the current time only once per row.
func HasFrozenCondition(root *Relation) bool {
	return root.Contains(func(r *Relation) bool { return slices.ContainsFunc(queryExpressions(r), containsClockCondition) })
}

func containsClockCondition(n *expr.Node) bool {
	if clockIn([]*expr.Node{n}) == "" {
		return false
	}
	return n.Type.Kind == boolean.Kind || slices.ContainsFunc(n.Args, containsClockCondition)
}

// queryExpressions returns the expressions of a relation's own operation, with nil for the computed columns of a table.
func queryExpressions(r *Relation) []*expr.Node {
	expressions := r.Expressions()
	if _, ok := r.Op.(*Calc); ok {
		for i, c := range r.Columns {
			if c.ofTable {
				expressions[len(expressions)-len(r.Columns)+i] = nil
			}
		}
	}
	return expressions
}

func clockIn(expressions []*expr.Node) string {
	for _, n := range expressions {
		if n == nil {
			continue
		}
		if len(n.Args) == 0 && n.ReadsClock() && n.Name != "PROCTIME" {
			return n.Name
		}
		if name := clockIn(n.Args); name != "" {
			return name
		}
	}
	return ""
}
