package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// windowJoins recognizes joins that equate the window start and the window end of their inputs. Such a
// join emits final results and discards its state when the window ends.
func windowJoins(_ *Optimizer, root *query.Relation) *query.Relation {
	return eachJoin(root, func(r *query.Relation, j query.Join) *query.Relation {
		left, right := j.Left.Window, j.Right.Window
		if !j.Regular() || left == nil || right == nil || j.Left.Changes || j.Right.Changes {
			return r
		}
		equates := func(a, b string) bool {
			return slices.ContainsFunc(query.Conjuncts(j.Condition), func(c *expr.Node) bool {
				x, y, _ := query.Equality(c, j.Left, j.Right, "")
				return x != nil && x.Op == expr.OpColumn && y.Op == expr.OpColumn && x.Name == a && y.Name == b
			})
		}
		if !equates(left.Start, right.Start) || !equates(left.End, right.End) {
			return r
		}
		j.Close, j.OnlyWindowTime = [2]string{left.Time, right.Time}, true
		return r.With(&j)
	})
}
