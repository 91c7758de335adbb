package query

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// markTemporal maintains the conditions on the current time in the keys, arguments and filters of an aggregation, as in
// COUNT(*) FILTER (WHERE ts > NOW() - INTERVAL '1' HOUR).
func (g *groups) markTemporal(in *Relation) *Relation {
	if slices.ContainsFunc(g.calls, mayDependOnOrder) {
		return in
	}
	return g.b.markTemporal(in, g.columns, g.values, g.onlyFilters)
}

// markTemporal replaces each condition on the current time in the values of a projection by a column that a temporal filter
// updates, and returns the rows with these columns. nullIsFalse selects the columns that are only used as conditions.
func (b *Binder) markTemporal(in *Relation, columns []Column, values []*expr.Node, nullIsFalse func(id string) bool) *Relation {
	if !b.Options.Maintained || in.Window != nil && !b.Options.MarksSubqueries {
		return in
	}
	m := &temporalMarks{keys: temporalKeys{binder: b, ids: map[string]string{}}, known: map[string]*expr.Node{}}
	for i, value := range values {
		if b.clockUseOf(value) != clockInCondition || Correlated(value) {
			continue
		}
		id, uses := columns[i].ID, m.uses
		extended, inlined := b.inlineClock(in, value)
		if marked := m.replace(inlined, nil, nullIsFalse(id)); m.uses > uses {
			in, values[i] = extended, marked
			delete(b.clockColumns, id)
		} else {
			b.ClockFilters.Unsupported++
		}
	}
	if len(m.columns) == 0 {
		return in
	}
	b.ClockFilters.Maintained += len(m.columns)
	return m.keys.apply(in, &TemporalFilter{Marks: m.conditions}, m.columns...)
}

// mayDependOnOrder reports whether an aggregate can change if a row is retracted and inserted again, as a change of a mark
// does.
func mayDependOnOrder(c Call) bool {
	return !ignoresNull(c.Fn) && c.Fn != "COLLECT" && c.Fn != "PERCENTILE"
}

// onlyFilters reports whether a column is neither a key nor an argument.
func (g *groups) onlyFilters(id string) bool {
	return !slices.ContainsFunc(g.keys, func(k key) bool { return k.column.ID == id }) &&
		!slices.ContainsFunc(g.calls, func(c Call) bool { return c.Column == id })
}

// temporalMarks collects the marks of a temporal filter.
type temporalMarks struct {
	keys       temporalKeys
	conditions []*expr.Node
	columns    []Column
	known      map[string]*expr.Node // the columns, by condition
	uses       int
}

// replace substitutes marks for the temporal conditions in an expression that is evaluated under the given guards.
// nullIsFalse is set if the context does not distinguish NULL from FALSE.
func (m *temporalMarks) replace(n *expr.Node, guards []*expr.Node, nullIsFalse bool) *expr.Node {
	b, at := m.keys.binder, syntax.Span{}
	switch {
	case !n.ReadsClock():
		return n
	case n.Type.Kind != boolean.Kind || !isTemporal(n):
	case len(m.columns)+2 > temporalfilter.MaxMarks:
		return n
	case nullIsFalse || !n.Type.Nullable:
		return m.mark(n, guards)
	default:
		yes, no := expr.Literal(boolean, expr.Constant{Int: 1}), expr.Literal(boolean, expr.Constant{})
		return b.call(at, "CASE", m.mark(n, guards), yes, m.mark(b.call(at, "NOT", n), guards), no, expr.NullOf(n.Type))
	}
	out := *n
	out.Args = make([]*expr.Node, len(n.Args))
	for i, a := range n.Args {
		branches := n.Name == "CASE" || n.Name == "IF"
		own := guards
		if branches && i%2 == 1 && n.Args[i-1].Pure() {
			own = append(slices.Clip(guards), b.call(at, "IS TRUE", n.Args[i-1]))
			guards = append(slices.Clip(guards), b.call(at, "IS NOT TRUE", n.Args[i-1]))
		}
		out.Args[i] = m.replace(a, own, branches && i%2 == 0 && i < len(n.Args)-1)
	}
	return &out
}

// mark returns the column that reports whether a condition is true.
func (m *temporalMarks) mark(condition *expr.Node, guards []*expr.Node) *expr.Node {
	m.uses++
	condition = m.keys.extract(condition, guards)
	text := condition.String()
	if m.known[text] == nil {
		column := Column{ID: m.keys.binder.id("current"), Type: boolean}
		m.conditions, m.columns, m.known[text] = append(m.conditions, condition), append(m.columns, column), column.node()
	}
	return m.known[text]
}
