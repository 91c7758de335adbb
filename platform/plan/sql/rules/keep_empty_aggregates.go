package rules

import (
	"github.com/weirstream/weir/platform/plan/sql/query"
)

// keepEmptyAggregates gives the global aggregates of a streaming plan a row while their input is empty, because joins,
// unions and other aggregates depend on that row. As in Flink, an aggregate that is the result itself has no such row,
// unless it is a materialized view, which other queries read.
func keepEmptyAggregates(o *Optimizer, root *query.Relation) *query.Relation {
	if o.Batch {
		return root
	}
	if o.Materialized {
		return bottomUp(root, keepEmpty)
	}
	if _, ok := root.Op.(*query.Calc); ok {
		return mapInputs(root, func(in *query.Relation) *query.Relation { return keepEmptyAggregates(o, in) })
	}
	return mapInputs(root, func(in *query.Relation) *query.Relation { return bottomUp(in, keepEmpty) })
}

func keepEmpty(r *query.Relation) *query.Relation {
	g, ok := r.Op.(*query.Group)
	if !ok || len(g.Keys) > 0 || g.OmitEmpty {
		return r
	}
	kept := *g
	kept.KeepEmpty = true
	return r.With(&kept)
}
