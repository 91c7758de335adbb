package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/plan/sql/query"
)

// batchOperators reports whether the plan can use the operators for bounded input.
func (l *lowering) batchOperators() bool {
	return l.once && !l.unbounded
}

// usesHashJoin reports whether a join is lowered to a hash join.
func (l *lowering) usesHashJoin(op *query.Join) bool {
	return l.batchOperators() && op.Within == nil && op.Close[0] == "" && !l.retracts(op.Left) && !l.retracts(op.Right)
}

// retracts reports whether the operators of a relation can emit retractions. Relation.Changes assumes streaming joins,
// whose outer, semi and anti results are retracted when a partner arrives. A hash join emits only final results.
func (l *lowering) retracts(r *query.Relation) bool {
	if !r.Changes {
		return false
	}
	switch op := r.Op.(type) {
	case *query.Join:
		return !l.usesHashJoin(op)
	case *query.Calc, *query.Union, *query.Repeat, *query.Unnest, *query.Windows, *query.Shared:
		return !l.batchOperators() || slices.ContainsFunc(op.Inputs(), l.retracts)
	default:
		return true
	}
}

// onlyRemovesRetractions reports whether a rank has no effect on append-only input.
func onlyRemovesRetractions(op *query.Rank) bool {
	return op.AtEnd && len(op.Order) == 0 && op.First <= 1 && op.Last == 0 && op.Number == ""
}

// aggregation adds the operators for a group aggregation of the given rows and returns the name of the last one.
func (l *lowering) aggregation(c groupagg.Config, rows *query.Relation, in *place, key []string, parallelism int) string {
	if !l.batchOperators() || !c.AtEnd || c.Changes || !hashagg.Supports(c.Calls) {
		return l.add(groupagg.Kind, c, []string{in.from}, key, parallelism)
	}
	from := in.from
	var fields []query.Field
	for _, column := range rows.Columns {
		fields = append(fields, query.Field{Name: in.names[column.ID], Type: column.Type})
	}
	if arguments, err := columnsOf(fields); err == nil && hashagg.Mergeable(c.Calls) && !l.inRecursion {
		partial := hashagg.PartialConfig{Keys: key, Calls: slices.Clone(c.Calls), Hidden: c.Hidden}
		for i := range partial.Calls {
			partial.Calls[i].As = "" // the calls have no columns of their own, so they all count for the lineage of the rows
		}
		from = l.add(hashagg.PartialKind, partial, []string{from}, nil, 0)
		c.Partial = arguments
	}
	c.TTLMs = 0 // a group must not expire before its only result
	return l.add(hashagg.Kind, c, []string{from}, key, parallelism)
}
