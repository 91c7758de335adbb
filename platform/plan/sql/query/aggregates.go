package query

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// aggregateOf returns the name of the aggregate function that a call invokes, or an empty string.
func (b *Binder) aggregateOf(c *syntax.Call) string {
	name := c.Name.Text
	if to := aggfunc.Synonyms[name]; to != "" {
		name = to
	}
	if _, ok := aggfunc.Functions[name]; (ok || b.isDerived(c)) && c.Over == nil {
		return name
	}
	return ""
}

// aggregated reports whether an expression contains an aggregate.
func (b *Binder) aggregated(e syntax.Expr) (found bool) {
	if e == nil {
		return false
	}
	walk(e, func(e syntax.Expr) bool {
		if c, ok := e.(*syntax.Call); ok && b.aggregateOf(c) != "" {
			found = true
		}
		return !found
	})
	return found
}

func (b *Binder) refuseAggregates(e syntax.Expr, where, hint string) {
	walk(e, func(e syntax.Expr) bool {
		if c, ok := e.(*syntax.Call); ok && b.aggregateOf(c) != "" {
			fail(c, hint, "%s cannot contain the aggregate function %s, because it is evaluated before grouping", where, c.Name.Text)
		}
		return true
	})
}

func (g *groups) aggregate(c *syntax.Call, fn string) *expr.Node {
	if g.b.isDerived(c) {
		for _, a := range c.Args {
			g.b.refuseAggregates(a, fn, "compute the inner aggregate in a subquery")
		}
		return (&derivation{g.b, c, g.binder(), func(c *syntax.Call) *expr.Node { return g.aggregate(c, g.b.aggregateOf(c)) }}).result()
	}
	call := Call{Fn: fn, Distinct: c.Distinct || c.Name.Text == aggfunc.Approximate}
	if c.Fold != nil {
		call.Fn = c.Fold.As.Text
	}
	inner := g.binder()
	arg := sqltype.Type{}
	args := parameters(&call, c, fn, func(e syntax.Expr) *expr.Node { return must(inner.Bind(e)) })
	text := fmt.Sprintf("%s %q %v %t", call.Fn, call.Separator, call.Fractions, call.Several)
	var times, operand *expr.Node
	if fn == "PERCENTILE" && len(args) == 2 {
		if times = must(inner.Bind(args[1])); !times.Type.Kind.Integer() {
			fail(args[1], "", "the frequency argument of PERCENTILE must be an integer, got %s", times.Type.Plain())
		}
		args = args[:1]
	}
	var operands []*expr.Node
	switch {
	case fn == "COUNT" && g.b.countsRows(args):
	case len(args) != 1:
		fail(c, "", "%s takes one argument", fn)
	default:
		g.b.refuseAggregates(args[0], fn, "compute the inner aggregate in a subquery")
		n := must(inner.Bind(args[0]))
		arg, operands = n.Type, append(operands, n)
		if arg.Kind == sqltype.Null {
			fail(args[0], "use CAST(NULL AS type)", "cannot determine the type of NULL")
		}
		g.b.checkRespectNulls(c, fn, arg)
		if fn == "COUNT" && !call.Distinct && !arg.Nullable {
			break // it counts rows
		}
		if call.Distinct && arg.Kind.Nested() {
			n = g.b.distinguishable(c, fn, n)
		}
		if times != nil {
			n = g.b.call(c, "ROW", n, times)
		}
		operand = g.b.aggregateOperand(call.Fn, call.Distinct, n)
		call.Column = g.apart(g.guardedByFilter(c, fn, operand))
	}
	if c.Filter != nil {
		filter := must(inner.Condition(c.Filter, "FILTER"))
		call.Filter, operands = g.apart(filter), append(operands, filter)
	}
	if readsOnlyOuterColumns(operands) {
		fail(c, "compute the aggregate in a subquery in FROM, and reference its result",
			"an aggregate function in a subquery cannot read only columns of the outer query, because it would aggregate the outer query")
	}
	text += "|" + call.Column + "|" + call.Filter
	if call.Distinct {
		text += "|distinct"
	}
	if n := g.known[text]; n != nil {
		return g.b.aggregateValue(n, operand)
	}
	if c.Fold != nil {
		t, err := scalar.Type(*c.Fold.Gives)
		if err != nil {
			panic(err)
		}
		return g.result(text, call, strings.ToLower(c.Fold.Name.Text), t.Null())
	}
	t, err := g.b.aggregateType(fn, arg, len(g.keys) > 0 && len(g.totals()) == 0 || fn == "LISTAGG" && !g.b.Options.Once) // a group always has a string
	if err != nil {
		fail(c, "add an explicit CAST", "%v", err)
	}
	t.Nullable = t.Nullable || call.Filter != "" && fn != "COUNT"
	if call.Several {
		t = percentilesType()
	}
	return g.b.aggregateValue(g.b.noteArgument(g.result(text, call, strings.ToLower(fn), t), fn, arg), operand)
}

// aggregateType is aggfunc.TypeOf, but widens the sum and the variances of integers in strict mode.
func (b *Binder) aggregateType(fn string, arg sqltype.Type, keyed bool) (sqltype.Type, error) {
	switch {
	case !arg.Kind.Integer() || !b.Options.Strict:
	case fn == "SUM":
		arg = sqltype.Of(sqltype.BigInt).Or(arg.Nullable)
	case aggfunc.IsVariance(fn):
		arg = sqltype.Of(sqltype.Double).Or(arg.Nullable)
	}
	return aggfunc.TypeOf(fn, arg, keyed)
}

// isBounded reports whether an aggregate of decimals has an argument with so few digits that no total exceeds 38.
func (b *Binder) isBounded(aggregate *expr.Node) bool { return b.bounded[aggregate.Name] }

// noteArgument records what isBounded requires, and returns the aggregate.
func (b *Binder) noteArgument(aggregate *expr.Node, fn string, argument sqltype.Type) *expr.Node {
	if b.bounded == nil {
		b.bounded = map[string]bool{}
	}
	b.bounded[aggregate.Name] = aggregate.Op == expr.OpColumn && !aggfunc.RequiresPrecise(fn, argument)
	return aggregate
}

// distinguishable returns the value by which a DISTINCT aggregate compares arrays, maps or rows.
func (b *Binder) distinguishable(c *syntax.Call, fn string, argument *expr.Node) *expr.Node {
	if fn != "COUNT" {
		fail(c, "remove the duplicates with SELECT DISTINCT in a subquery, and apply the aggregate function to its result", "%s(DISTINCT …) does not support type %s", c.Name.Text, argument.Type.Plain())
	}
	return b.keyText(c, argument)
}

// countsRows reports whether the arguments are those of COUNT(*).
func (b *Binder) countsRows(args []syntax.Expr) bool {
	star, ok := first(args).(*syntax.Star)
	if ok && len(star.Table) > 0 && b.around != nil && b.around.Contains((*Relation).IsOuterJoin) { // other databases do not count the rows that the join adds
		fail(star, "use COUNT(*), or count a column of the table", "COUNT(table.*) is not supported with an outer join")
	}
	return ok || len(args) == 0
}

func readsOnlyOuterColumns(operands []*expr.Node) bool {
	inner := false
	need(operands, func(string) { inner = true })
	return !inner && slices.ContainsFunc(operands, Correlated)
}

// ignoresNull reports whether a row whose argument is NULL has no effect on an aggregate function.
func ignoresNull(fn string) bool {
	return slices.Contains([]string{"COUNT", "SUM", "AVG", "MIN", "MAX", "VAR_POP", "VAR_SAMP", "STDDEV_POP", "STDDEV_SAMP"}, fn)
}

// guardedByFilter makes the argument of an aggregate NULL for the rows that its FILTER excludes, if the argument can
// fail for them. It applies to the functions that ignore NULL.
func (g *groups) guardedByFilter(c *syntax.Call, fn string, argument *expr.Node) *expr.Node {
	if c.Filter == nil || c.Fold != nil || !ignoresNull(fn) || !CanFail(argument) {
		return argument
	}
	filter := must(g.binder().Condition(c.Filter, "FILTER"))
	if !filter.Pure() {
		return argument
	}
	return g.b.call(c, "CASE", filter, argument, expr.NullOf(argument.Type))
}

// result registers a call, to which its text resolves from now on.
func (g *groups) result(text string, call Call, name string, t sqltype.Type) *expr.Node {
	call.ID = g.b.id(name)
	g.calls = append(g.calls, call)
	g.results = append(g.results, Column{ID: call.ID, Type: t})
	n := expr.Column(call.ID, t)
	g.known[text] = n
	return n
}
