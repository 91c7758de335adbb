package legacy

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// PushComparisons is the filter push-down of plan version 1. It moves comparisons from a filter directly
// above an inner join to the one input that they read.
func PushComparisons(r *query.Relation) *query.Relation {
	out := r
	if c, ok := r.Op.(*query.Calc); ok {
		if j, ok := c.In.Op.(*query.Join); ok && j.Kind == query.Inner {
			out = splitComparisons(r, c, j)
		}
	}
	inputs := slices.Clone(out.Op.Inputs())
	for i, in := range inputs {
		inputs[i] = PushComparisons(in)
	}
	out = out.WithInputs(inputs...)
	out.Changes = r.Changes // the binder's value is part of the operator IDs
	return out
}

func splitComparisons(r *query.Relation, c *query.Calc, j *query.Join) *query.Relation {
	var pushed [2]*expr.Node // nested pairs, whose shape is part of the operator IDs
	var rest *expr.Node
	for _, part := range query.Conjuncts(c.Where) {
		var reads [2]bool
		part.Columns(func(id string) {
			if j.Left.Find(id) != nil {
				reads[0] = true
			} else {
				reads[1] = true
			}
		})
		switch {
		case reads[0] == reads[1] || !onlyCompares(part):
			rest = query.And(rest, part)
		case reads[0]:
			pushed[0] = query.And(pushed[0], part)
		default:
			pushed[1] = query.And(pushed[1], part)
		}
	}
	if pushed == [2]*expr.Node{} {
		return r
	}
	inputs := j.Inputs()
	for side, condition := range pushed {
		if condition != nil {
			inputs[side] = query.Filter(inputs[side], condition)
		}
	}
	return r.With(&query.Calc{In: c.In.WithInputs(inputs...), Where: rest, Values: c.Values})
}

func onlyCompares(n *expr.Node) bool {
	if n.Op != expr.OpCall {
		return true
	}
	return slices.Contains([]string{"=", "<>", "<", "<=", ">", ">=", "AND", "OR", "NOT", "IS NULL", "IS NOT NULL"}, n.Name) &&
		!slices.ContainsFunc(n.Args, func(a *expr.Node) bool { return !onlyCompares(a) })
}
