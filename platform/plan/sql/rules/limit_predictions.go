package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// limitPredictions repeats a LIMIT before a model, if neither a filter nor the order depends on the prediction. A streaming
// top-N does not qualify, because a model requires append-only input.
func limitPredictions(o *Optimizer, root *query.Relation) *query.Relation {
	return bottomUp(root, func(r *query.Relation) *query.Relation {
		op, ok := r.Op.(*query.Rank)
		if !ok || op.Last == 0 || len(op.Keys) > 0 || op.Ties != "" || op.LastWins || op.Close != "" || len(op.Order) > 0 && !op.AtEnd {
			return r
		}
		return r.WithInputs(limitedBeforeModel(op.In, query.Rank{Order: op.Order, First: 1, Last: op.Last, AtEnd: op.AtEnd}))
	})
}

// limitedBeforeModel applies a limit before the first of the models that only projections separate from r, or returns r.
func limitedBeforeModel(r *query.Relation, limit query.Rank) *query.Relation {
	switch op := r.Op.(type) {
	case *query.Calc:
		limit.Order = slices.Clone(limit.Order)
		for i, by := range limit.Order {
			value := definitions(r, op)[by.Column]
			if limit.Order[i].Column = value.Name; value.Op != expr.OpColumn {
				return r
			}
		}
		if op.Where == nil {
			return r.WithInputs(limitedBeforeModel(op.In, limit))
		}
	case *query.Predict:
		if slices.ContainsFunc(limit.Order, func(by query.Sort) bool { return op.In.Find(by.Column) == nil }) {
			return r
		}
		if limit.In = limitedBeforeModel(op.In, limit); limit.In != op.In {
			return r.WithInputs(limit.In)
		}
		return r.WithInputs(op.In.With(&limit))
	}
	return r
}
