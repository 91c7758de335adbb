package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// simplifyOuterJoins stops an outer join from padding an input with NULLs if a condition above the join
// discards the padded rows.
func simplifyOuterJoins(o *Optimizer, root *query.Relation) *query.Relation {
	if !root.Contains((*query.Relation).IsOuterJoin) {
		return root // the rewrite would give each reader of a shared relation its own copy
	}
	return traverse(root, func(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation {
		return o.simplifyBelow(r, nil, visit)
	})
}

// simplifyBelow rewrites a relation whose rows are discarded unless all conditions are true.
func (o *Optimizer) simplifyBelow(r *query.Relation, conditions []*expr.Node, visit func(*query.Relation) *query.Relation) *query.Relation {
	descend := func(in *query.Relation, conditions []*expr.Node) *query.Relation {
		if len(conditions) == 0 || o.endsLongChain(in) {
			return visit(in)
		}
		o.Meter.Step(len(conditions))
		o.Meter.Hold(len(in.Columns), query.ColumnBytes/2)
		return o.simplifyBelow(in, conditions, visit)
	}
	switch op := r.Op.(type) {
	case *query.Calc:
		below, values := query.Conjuncts(op.Where), definitions(r, op)
		for _, c := range conditions {
			if inlines(c, values) {
				below = append(below, query.Substitute(c, values))
			}
		}
		return r.WithInputs(descend(op.In, below))
	case *query.Join:
		j := *op
		if !j.LeftOnly() {
			j.Kind = remainingKind(op, conditions)
		}
		inputs := j.Inputs()
		for side, in := range inputs {
			var below []*expr.Node
			if !j.Preserves(1-side) && (side == 0 || !j.LeftOnly()) {
				below = slices.Clone(conditions)
			}
			if !j.Preserves(side) {
				below = append(below, query.Conjuncts(j.Condition)...)
			}
			inputs[side] = descend(in, below)
		}
		j.Left, j.Right = inputs[0], inputs[1]
		if out := r.With(&j); j.Within == nil || !changesWindow(r, out) {
			return out
		}
	}
	return mapInputs(r, visit)
}

// changesWindow reports whether a rewritten join has the window of its other input. In an interval join the two windows
// differ, and the operations above it have been bound to the first.
func changesWindow(before, after *query.Relation) bool {
	return before.Window != nil && after.Window != nil && before.Window.Start != after.Window.Start
}

func remainingKind(j *query.Join, conditions []*expr.Node) string {
	preserves := func(side int) bool {
		padded := columnOf(j.Inputs()[1-side])
		return j.Preserves(side) && !slices.ContainsFunc(conditions, func(c *expr.Node) bool { return rejectsNulls(c, padded) })
	}
	switch left, right := preserves(0), preserves(1); {
	case left && right:
		return query.Full
	case left:
		return query.Left
	case right:
		return query.Right
	}
	return query.Inner
}

// rejectsNulls reports whether a condition cannot be true if the given columns are NULL.
func rejectsNulls(n *expr.Node, null func(id string) bool) bool {
	switch {
	case isCall(n, "AND"):
		return slices.ContainsFunc(n.Args, func(a *expr.Node) bool { return rejectsNulls(a, null) })
	case isCall(n, "OR"):
		return !slices.ContainsFunc(n.Args, func(a *expr.Node) bool { return !rejectsNulls(a, null) })
	case isCall(n, "IS NOT NULL", "IS FALSE"):
		return query.PropagatesNull(n.Args[0], null)
	}
	return query.PropagatesNull(n, null)
}
