package rules

import (
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// orderSemiJoins moves a semi or anti join below an earlier regular one if it then becomes an interval or window join.
// The result of the regular join has no time attributes, so the order of the conditions in WHERE would otherwise
// decide the plan.
func orderSemiJoins(o *Optimizer, root *query.Relation) *query.Relation {
	return eachJoin(root, func(r *query.Relation, j query.Join) *query.Relation {
		if o.Batch || !j.LeftOnly() || !j.Regular() || j.Condition == nil || !query.Movable(j.Condition) || !readsTime(j.Condition) {
			return r
		}
		if moved := o.belowSemiJoins(j); moved != nil {
			return r.With(moved.Op)
		}
		return r
	})
}

// readsTime reports whether a condition reads a timestamp, as that of an interval or window join does.
func readsTime(condition *expr.Node) (found bool) {
	condition.Walk(func(n *expr.Node) { found = found || n.Type.Kind.Temporal() })
	return found
}

// belowSemiJoins returns the left input of a join with the join inserted below its regular semi and anti joins. It returns
// nil if the join is regular there as well.
func (o *Optimizer) belowSemiJoins(j query.Join) *query.Relation {
	above := j.Left
	earlier, ok := above.Op.(*query.Join)
	if !ok || !earlier.LeftOnly() || !earlier.Regular() {
		return nil
	}
	o.Meter.Step(len(j.Left.Columns))
	j.Left = earlier.Left
	moved := intervalJoins(o, windowJoins(o, j.Relation()))
	if moved.Op.(*query.Join).Regular() {
		if moved = o.belowSemiJoins(j); moved == nil {
			return nil
		}
	}
	return above.WithInputs(moved, earlier.Right)
}
