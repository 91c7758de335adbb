package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// splitDisjunctions derives filters for single inputs from an OR that reads both inputs of a join:
// (a.x = 1 AND b.y = 2) OR (a.x = 3 AND b.y = 4) implies a.x = 1 OR a.x = 3.
func splitDisjunctions(o *Optimizer, root *query.Relation) *query.Relation {
	return o.addImpliedFilters(root, func(j *query.Join, side int) (implied []*expr.Node) {
		for _, c := range query.Conjuncts(j.Condition) {
			if local := restrictTo(c, j.Inputs()[side]); local != nil {
				implied = append(implied, normalize(local)...)
			}
		}
		return implied
	})
}

// restrictTo returns a condition on one relation that a condition implies, or nil if it finds none.
func restrictTo(n *expr.Node, r *query.Relation) *expr.Node {
	if !isCall(n, "AND", "OR") {
		if query.Movable(n) && readsOnly(n, columnOf(r)) {
			return n
		}
		return nil
	}
	parts := make([]*expr.Node, len(n.Args))
	for i, a := range n.Args {
		parts[i] = restrictTo(a, r)
	}
	switch {
	case n.Name == "AND":
		return query.And(parts...)
	case slices.Contains(parts, nil):
		return nil
	}
	return disjunction(parts)
}
