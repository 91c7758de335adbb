package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// distinctOn returns the ROW_NUMBER whose first rows are the result of DISTINCT ON, or nil without that clause. sorted
// contains the bound expressions of order.
func (x *selection) distinctOn(s *syntax.Select, items []item, order []syntax.Order, sorted []*expr.Node) *over {
	if len(s.DistinctOn) == 0 {
		return nil
	}
	o := &over{at: syntax.Operator(s.DistinctOn[0].At(), "DISTINCT ON"), id: x.id("row_number"), typ: sqltype.Of(sqltype.BigInt)}
	var keys []string
	unsorted := map[string]bool{}
	for _, e := range s.DistinctOn {
		n := x.orderNodes(s, items, []syntax.Order{{By: e}})[0]
		if text := n.String(); !unsorted[text] {
			o.partition, keys, unsorted[text] = append(o.partition, x.partitionKey(e, n)), append(keys, text), true
		}
	}
	for i, n := range sorted {
		switch text := n.String(); {
		case slices.Contains(keys, text):
			delete(unsorted, text)
		case len(unsorted) > 0:
			fail(order[i].By, "start ORDER BY with the expressions of DISTINCT ON", "SELECT DISTINCT ON expressions must match initial ORDER BY expressions")
		default:
			o.order, o.sorts = append(o.order, x.sortKey(n)), append(o.sorts, order[i])
		}
	}
	if slices.ContainsFunc(o.partition, func(n *expr.Node) bool { return !n.Pure() && !n.ReadsClock() }) { // the select list would evaluate it again
		fail(o.at, "compute the expression in a subquery", "the expressions of DISTINCT ON must be deterministic")
	}
	return o
}

// firstRows keeps the first row of each partition.
func (x *selection) firstRows(in *Relation, o *over) *Relation {
	return x.filter(x.ranked(in, o), x.call(o.at, "=", expr.Column(o.id, o.typ), expr.Literal(o.typ, expr.Constant{Int: 1})))
}

func hasDistinctOn(q *syntax.Query) bool {
	s, ok := q.Body.(*syntax.Select)
	return ok && len(s.DistinctOn) > 0
}
