package rules

import "github.com/weirstream/weir/platform/plan/sql/query"

// avoidCrossJoins reorders inner joins if another order has fewer joins without a key. Otherwise, it keeps
// the written order.
func avoidCrossJoins(o *Optimizer, root *query.Relation) *query.Relation {
	return traverse(root, func(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation {
		if g := newJoinGraph(r); g != nil && g.crossJoins > 0 && len(g.conditions) > 0 {
			o.Meter.Step(len(g.inputs) * (len(r.Columns) + len(g.conditions)))
			reordered, crossJoins := g.rebuild(r, func(_, _ *joinTree) float64 { return 0 })
			if crossJoins < g.crossJoins {
				r = reordered
			}
		}
		return mapInputs(r, visit)
	})
}
