package rules

import (
	"maps"
	"math"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// scanRanges tells each scan which ranges of values the filter above it accepts, so that its source can skip other rows.
// It applies only to append-only tables in batch mode, because a stream needs all rows for its watermarks and a
// changelog for its normalization.
func scanRanges(o *Optimizer, root *query.Relation) *query.Relation {
	if !o.Batch {
		return root
	}
	return bottomUp(root, func(r *query.Relation) *query.Relation {
		c, ok := r.Op.(*query.Calc)
		if !ok || c.Where == nil || c.In.Changes {
			return r
		}
		scan, ok := c.In.Op.(*query.Scan)
		if !ok {
			return r
		}
		restricted, accepted := query.Scan{Table: scan.Table}, acceptedRanges(c.Where)
		for _, column := range c.In.Columns {
			if bounds, ok := accepted[column.ID]; ok {
				restricted.Ranges = append(restricted.Ranges, valuerange.Range{Column: column.Name, Min: bounds[0], Max: bounds[1]})
			}
		}
		return r.WithInputs(c.In.With(&restricted))
	})
}

// acceptedRanges returns, by column, the least and the greatest value for which a normalized condition can be true.
func acceptedRanges(n *expr.Node) map[string][2]int64 {
	switch {
	case isCall(n, "AND"):
		all := map[string][2]int64{}
		for _, a := range n.Args {
			for id, r := range acceptedRanges(a) {
				if other, ok := all[id]; ok {
					r = [2]int64{max(r[0], other[0]), min(r[1], other[1])}
				}
				all[id] = r
			}
		}
		return all
	case isCall(n, "OR"):
		all := acceptedRanges(n.Args[0])
		for _, a := range n.Args[1:] {
			branch := acceptedRanges(a)
			maps.DeleteFunc(all, func(id string, _ [2]int64) bool { _, ok := branch[id]; return !ok })
			for id, r := range all {
				all[id] = [2]int64{min(r[0], branch[id][0]), max(r[1], branch[id][1])}
			}
		}
		return all
	case !isCall(n, "=", "<", "<=", ">", ">=") || n.Args[1].Op != expr.OpConstant:
		return nil
	}
	column := n.Args[0]
	if isCall(column, "CAST") && widens(column.Args[0].Type, column.Type) {
		column = column.Args[0]
	}
	if kind := column.Type.Kind; column.Op != expr.OpColumn || !kind.Integer() && !kind.Instant() && kind != sqltype.Date {
		return nil
	}
	bounds := [2]int64{n.Args[1].Value.Int, n.Args[1].Value.Int}
	switch n.Name[0] {
	case '<':
		bounds[0] = math.MinInt64
	case '>':
		bounds[1] = math.MaxInt64
	}
	return map[string][2]int64{column.Name: bounds}
}
