package query

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

const generateSeries = "GENERATE_SERIES"

func (b *Binder) isSeries(function syntax.Name) bool {
	return function.Text == generateSeries && b.Functions[generateSeries] == nil
}

// isLateralSeries reports whether the right input of a join is a series that is computed for each left row.
func (b *Binder) isLateralSeries(t *syntax.Join, right *syntax.TableCall) bool {
	isColumn := func(e syntax.Expr) bool { _, ok := e.(*syntax.Column); return ok }
	return b.isSeries(right.Name) && t.Kind != "RIGHT" && t.Kind != "FULL" &&
		(t.Kind == "CROSS" || slices.ContainsFunc(right.Args, func(a syntax.TableArgument) bool { return new(search).contains(a.Value, isColumn) }))
}

// series binds GENERATE_SERIES as the UNNEST of an array.
func (b *Binder) series(t *syntax.Join, call *syntax.TableCall, l *Relation, ls, outer *scope) (*Relation, *scope) {
	if len(call.Args) < 2 || len(call.Args) > 3 || slices.ContainsFunc(call.Args, func(a syntax.TableArgument) bool { return valueOf(a) == nil || a.Name != nil }) {
		fail(call, "use GENERATE_SERIES(start, stop[, step])", "GENERATE_SERIES takes two or three values")
	}
	rows := &groups{b: b, inner: ls, in: l, queries: map[string]map[string]*expr.Node{}} // joins the subqueries of the arguments
	args := []*expr.Node{nil, nil, expr.Integer(1), expr.Text("")}
	for i, a := range call.Args {
		if a.Value = valueOf(a); i == 2 {
			a.Value = syntax.AsInterval(a.Value)
			if step, ok := a.Value.(*syntax.Literal); ok {
				args[3] = expr.Text(step.Unit)
			}
		}
		if args[i] = must(rows.binder().Bind(a.Value)); b.Options.Maintained && !b.Options.Once && args[i].ReadsClock() {
			fail(a, "generate a fixed range, and filter it by the current time in WHERE", "GENERATE_SERIES cannot follow the current time in a continuous query")
		}
	}
	unnest := *call
	unnest.Args = []syntax.TableArgument{{Value: &scalar.Bound{Expr: valueOf(call.Args[0]), Node: b.call(call, expr.Series, args...)}}}
	unnest.As = cmp.Or(call.As, &syntax.Name{Span: call.Name.Span, Text: strings.ToLower(generateSeries)})
	if len(call.Columns) == 0 {
		unnest.Columns = []syntax.Name{*unnest.As}
	}
	return b.unnest(t, &unnest, rows.in, ls, outer)
}

// valueOf returns an argument as an expression, or nil. The parser reads a subquery as a table.
func valueOf(a syntax.TableArgument) syntax.Expr {
	if t, ok := a.Table.(*syntax.TableQuery); ok && t.As == nil && a.Partition == nil {
		subquery := &syntax.Subquery{Query: t.Query}
		subquery.Span = t.Span
		return subquery
	}
	return a.Value
}

// seriesInFrom moves GENERATE_SERIES from the select list of a query without FROM to that clause. It also returns the call,
// or nil if the query is unchanged.
func (b *Binder) seriesInFrom(s *syntax.Select) (*syntax.Select, *syntax.Call) {
	if s.From != nil || s.Grouped || s.Having != nil {
		return s, nil
	}
	var calls []*syntax.Call
	for _, it := range s.Items {
		walk(it.Value, func(e syntax.Expr) bool {
			if c, ok := e.(*syntax.Call); ok && (b.isSeries(c.Name) || c.Over != nil || b.aggregateOf(c) != "") {
				calls = append(calls, c)
			}
			return true
		})
	}
	if len(calls) != 1 || !b.isSeries(calls[0].Name) || calls[0].Over != nil {
		return s, nil
	}
	table, moved := &syntax.TableCall{Name: calls[0].Name}, *s
	for _, a := range calls[0].Args {
		table.Args = append(table.Args, syntax.TableArgument{Span: a.At(), Value: a})
	}
	table.Span, moved.From = calls[0].Span, table
	return &moved, calls[0]
}
