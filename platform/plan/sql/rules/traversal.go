package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
)

// mapInputs returns a relation over the results of f for its inputs.
func mapInputs(r *query.Relation, f func(*query.Relation) *query.Relation) *query.Relation {
	inputs := slices.Clone(r.Op.Inputs())
	for i, in := range inputs {
		inputs[i] = f(in)
	}
	return r.WithInputs(inputs...)
}

// visitor rewrites a relation. It calls visit to rewrite the inputs.
type visitor func(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation

// traverse rewrites a plan. It visits a shared relation once, so that the relation remains shared.
func traverse(root *query.Relation, f visitor) *query.Relation {
	done := map[*query.Relation]*query.Relation{}
	var visit func(r *query.Relation) *query.Relation
	visit = func(r *query.Relation) *query.Relation {
		if done[r] == nil {
			done[r] = f(r, visit)
		}
		return done[r]
	}
	return visit(root)
}

// bottomUp applies f to every relation after its inputs.
func bottomUp(root *query.Relation, f func(*query.Relation) *query.Relation) *query.Relation {
	return traverse(root, func(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation {
		return f(mapInputs(r, visit))
	})
}

// eachJoin applies f to every join after its inputs. The function receives a copy of the operation.
func eachJoin(root *query.Relation, f func(r *query.Relation, j query.Join) *query.Relation) *query.Relation {
	return bottomUp(root, func(r *query.Relation) *query.Relation {
		if j, ok := r.Op.(*query.Join); ok {
			return f(r, *j)
		}
		return r
	})
}
