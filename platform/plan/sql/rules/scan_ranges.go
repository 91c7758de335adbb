package rules

import (
	"maps"
	"math"
	"unicode/utf8"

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
				bounds.Column = column.Name
				restricted.Ranges = append(restricted.Ranges, bounds)
			}
		}
		return r.WithInputs(c.In.With(&restricted))
	})
}

// acceptedRanges returns, by column, the values for which a normalized condition can be true.
func acceptedRanges(n *expr.Node) map[string]valuerange.Range {
	switch {
	case isCall(n, "AND"):
		all := map[string]valuerange.Range{}
		for _, a := range n.Args {
			for id, r := range acceptedRanges(a) {
				if other, ok := all[id]; ok {
					r = r.Intersection(other)
				}
				all[id] = r
			}
		}
		return all
	case isCall(n, "OR"):
		all := acceptedRanges(n.Args[0])
		for _, a := range n.Args[1:] {
			branch := acceptedRanges(a)
			maps.DeleteFunc(all, func(id string, _ valuerange.Range) bool { _, ok := branch[id]; return !ok })
			for id, r := range all {
				all[id] = r.Union(branch[id])
			}
		}
		return all
	case !isCall(n, "=", "<", "<=", ">", ">=") || n.Args[1].Op != expr.OpConstant:
		return nil
	}
	column := n.Args[0]
	if t, text := column.Type, n.Args[1].Value.Text; n.Name == "=" && column.Op == expr.OpColumn && t.Kind == sqltype.Varchar && t.Precision == sqltype.Unbounded && n.Args[1].Type.Kind.Text() && utf8.ValidString(text) {
		return map[string]valuerange.Range{column.Name: {Min: math.MinInt64, Max: math.MaxInt64, Strings: []string{text}}}
	}
	if isCall(column, "CAST") && widens(column.Args[0].Type, column.Type) {
		column = column.Args[0]
	}
	if kind := column.Type.Kind; column.Op != expr.OpColumn || !kind.Integer() && !kind.Instant() && kind != sqltype.Date {
		return nil
	}
	bounds := valuerange.Range{Min: n.Args[1].Value.Int, Max: n.Args[1].Value.Int}
	switch n.Name[0] {
	case '<':
		bounds.Min = math.MinInt64
	case '>':
		bounds.Max = math.MaxInt64
	}
	return map[string]valuerange.Range{column.Name: bounds}
}
