package query

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// selection is a SELECT that is being bound. All expressions are bound first, over the future results of aggregates and
// window functions. The relations below them are built afterward.
type selection struct {
	*Binder
	names  *scope // of FROM
	groups *groups
	overs  []over
	// windows are those that WINDOW names.
	windows map[string]*syntax.Over
	// singles are the scalar subqueries without guards. They are joined first.
	singles []single
	// joins add the other subqueries in their written order, because a guard can read the result of an earlier one.
	joins []func(*Relation) *Relation
	// afterOvers are the subqueries that are compared with the result of an OVER function.
	afterOvers []*mark
	overCalls  int
	// aliases are the select items, once the clauses that can reference them are being bound.
	aliases []item
	// movedSeries is the call that seriesInFrom has moved, or nil.
	movedSeries *syntax.Call
}

// item is a column of the result.
type item struct {
	value syntax.Expr // nil for a column of *, which is already bound
	name  string
	node  *expr.Node
}

// selection binds SELECT. order is the ORDER BY of the enclosing query, which can name columns that are not selected.
func (b *Binder) selection(s *syntax.Select, outer *scope, order []syntax.Order) (*Relation, []Sort) {
	defer func(before *Relation) { b.around = before }(b.around)
	if outer == nil || outer.ofCommonTable {
		s = withTemporalKeysInOn(s)
	}
	s, series := b.seriesInFrom(s)
	in, names := b.living(s, outer)
	if s.Where != nil {
		b.refuseAggregates(s.Where, "WHERE", "use HAVING, or compute the aggregate in a subquery")
		in = b.where(in, names, s.Where)
	}
	if _, joins := s.From.(*syntax.Join); joins || s.Where != nil {
		in = b.optimized(in, names)
	}
	if slices.ContainsFunc(s.Items, func(i syntax.Item) bool { return containsQuery(i.Value) }) {
		in = b.shared(in, atCopy, s.At().From)
	}
	b.around = in
	x := &selection{Binder: b, names: names, movedSeries: series, windows: map[string]*syntax.Over{}}
	for i := range s.Windows {
		x.windows[s.Windows[i].Name.Text] = &s.Windows[i].Over
	}
	items := x.items(s)
	if len(s.Group) > 0 || s.Grouped || s.Having != nil || slices.ContainsFunc(items, func(i item) bool { return b.aggregated(i.value) }) || slices.ContainsFunc(order, func(o syntax.Order) bool { return b.aggregated(o.By) }) || slices.ContainsFunc(s.DistinctOn, b.aggregated) {
		x.groups = b.groupBy(s, in, names)
	}
	for i := range items {
		if items[i].value == nil && x.groups != nil {
			items[i].node = x.groups.column(s, items[i].node)
		}
		if items[i].node == nil {
			items[i].node = x.bind(items[i].value)
		}
		x.storable(s, &items[i])
	}
	var having *expr.Node
	if s.Having != nil {
		having = must(x.binder().Condition(s.Having, "HAVING"))
	}
	x.aliases = items
	var qualify *expr.Node
	if s.Qualify != nil {
		qualify = must(x.binder().Condition(s.Qualify, "QUALIFY"))
	}
	sorted := x.orderNodes(s, items, order)
	distinctOn := x.distinctOn(s, items, order, sorted)
	if x.groups != nil {
		in = x.groups.build(in)
		if g, ok := cmp.Or(x.groups.byCollation, in).Op.(*Group); ok {
			g.TTL = b.lifetime(s, s.From)
		}
	}
	b.requireAppliedTTLs(s)
	for i := range x.singles {
		in = b.withSingle(in, &x.singles[i])
	}
	for _, join := range x.joins {
		in = join(in)
	}
	if having != nil {
		in = b.filter(in, having)
	}
	if len(x.singles)+len(x.joins) > 0 {
		in = b.optimize(in)
	}
	in = x.number(in)
	for _, m := range x.afterOvers {
		in = x.marked(in, m)
	}
	if qualify != nil {
		in = b.filter(in, qualify)
	}
	if distinctOn != nil {
		in = x.firstRows(in, distinctOn)
	}
	return x.project(s, in, items, order, sorted)
}

func (x *selection) binder() *scalar.Binder {
	sb := x.Binder.binder(x.names)
	sb.Before = func(e syntax.Expr) (*expr.Node, *syntax.Error) { return x.before(sb, e) }
	return sb
}

func (x *selection) bind(e syntax.Expr) *expr.Node { return must(x.binder().Bind(e)) }

// before binds the expressions that package scalar does not handle.
func (x *selection) before(sb *scalar.Binder, e syntax.Expr) (*expr.Node, *syntax.Error) {
	if e == x.movedSeries {
		return x.names.tables[0].read(0), nil
	}
	if c, ok := e.(*syntax.Call); ok && c.Over != nil {
		x.overCalls++
		return x.over(c), nil
	}
	if isQuery(e) && x.groups != nil {
		if key := x.groups.subqueryKey(e); key != nil {
			return key, nil
		}
	}
	if isQuery(e) {
		return x.subquery(e, x.guardsOf(sb, e)), nil
	}
	if n := x.alias(e); n != nil || x.groups == nil {
		return n, nil
	}
	n, err := x.groups.before(e)
	if err != nil && new(search).contains(e, x.followsGrouping) { // it is not a key, but its parts can be
		return nil, nil
	}
	return n, err
}

// alias returns the value of the select item that an expression names, or nil. A column of FROM takes precedence.
func (x *selection) alias(e syntax.Expr) *expr.Node {
	c, ok := e.(*syntax.Column)
	if !ok || len(c.Parts) > 1 {
		return nil
	}
	named := func(it item) bool { return it.name == c.Parts[0].Text }
	at := slices.IndexFunc(x.aliases, named)
	if at < 0 || slices.ContainsFunc(x.aliases[at+1:], named) {
		return nil
	}
	if n, err := x.names.Column(c.Parts); err == nil && (x.groups == nil || x.groups.isVisible(n)) {
		return nil
	}
	return x.aliases[at].node
}

// followsGrouping reports whether an expression is a window function or an alias, which ungrouped rows do not have.
func (x *selection) followsGrouping(e syntax.Expr) bool {
	c, ok := e.(*syntax.Call)
	return ok && c.Over != nil || x.alias(e) != nil
}

// subquery binds a subquery, which is joined after the aggregation.
func (x *selection) subquery(e syntax.Expr, guards []*expr.Node) *expr.Node {
	overCalls := x.overCalls
	if m := x.mark(x.names, e, guards, x.bind); m != nil {
		x.groups.requireKeys(e, m.rows, m.conditions)
		if x.overCalls > overCalls {
			x.afterOvers = append(x.afterOvers, m)
		} else {
			x.joins = append(x.joins, func(in *Relation) *Relation { return x.marked(in, m) })
		}
		return m.node
	}
	one := x.single(x.names, e.(*syntax.Subquery), guards)
	x.groups.requireKeys(e, one.rows, one.conditions)
	if len(guards) == 0 {
		x.singles = append(x.singles, one)
	} else {
		x.joins = append(x.joins, func(in *Relation) *Relation { return x.withSingle(in, &one) })
	}
	return one.node
}

func (x *selection) storable(s *syntax.Select, it *item) {
	at := syntax.Node(s)
	if it.value != nil {
		at = it.value
	}
	if it.node.Type.Kind == sqltype.Null {
		fail(at, "use CAST(NULL AS type)", "cannot determine the type of NULL")
	}
}

// items returns the select list with * expanded.
func (x *selection) items(s *syntax.Select) []item {
	var out []item
	for i, it := range s.Items {
		checkColumns(len(out))
		star, ok := it.Value.(*syntax.Star)
		if !ok {
			name := nameOf(it.Value, i)
			if it.As != nil {
				name = it.As.Text
			}
			out = append(out, item{value: it.Value, name: name})
			continue
		}
		found := false
		for _, t := range x.names.tables {
			if len(star.Table) > 0 && star.Table[len(star.Table)-1].Text != t.name {
				continue
			}
			found = true
			for _, c := range t.columns {
				if !t.merged[c.Name] || len(star.Table) > 0 {
					out = append(out, item{name: c.Name, node: c.node()})
				}
			}
		}
		if !found {
			out = append(out, x.fields(star)...)
		}
	}
	return numbered(out)
}

// numbered appends a number to each column of * whose name is already taken.
func numbered(items []item) []item {
	taken := map[string]bool{}
	for _, it := range items {
		taken[it.name] = true
	}
	seen, numbers := map[string]bool{}, map[string]int{}
	for i := range items {
		it := &items[i]
		for name := it.name; it.value == nil && seen[it.name]; numbers[name]++ {
			if next := name + strconv.Itoa(numbers[name]); !taken[next] {
				it.name, taken[next] = next, true
			}
		}
		seen[it.name] = true
	}
	return items
}

// fields expands row.*.
func (x *selection) fields(star *syntax.Star) []item {
	if len(star.Table) == 0 {
		fail(star, "", "* cannot be expanded because it does not match any table")
	}
	row := must(x.names.Column(star.Table))
	if row.Type.Kind != sqltype.Row {
		fail(star, "", "cannot expand * because %s is not a ROW", row.Type.Plain())
	}
	var out []item
	for _, f := range row.Type.Fields {
		out = append(out, item{name: f.Name, node: x.call(star, "FIELD", row, expr.Text(f.Name))})
	}
	return out
}

// orderNodes binds ORDER BY. Result columns take precedence over input columns.
func (x *selection) orderNodes(s *syntax.Select, items []item, order []syntax.Order) []*expr.Node {
	var out []*expr.Node
	sb := x.binder()
	sb.Before = func(e syntax.Expr) (*expr.Node, *syntax.Error) {
		if c, ok := e.(*syntax.Column); ok && len(c.Parts) == 1 {
			for _, it := range items {
				if it.name == c.Parts[0].Text {
					return it.node, nil
				}
			}
		}
		return x.before(sb, e)
	}
	for _, o := range order {
		if l, ok := o.By.(*syntax.Literal); ok && l.Kind == "NUMBER" {
			out = append(out, items[position(l, must(sb.Bind(l)), len(items))].node)
			continue
		}
		out = append(out, asKey(must(sb.Bind(o.By))))
	}
	return out
}

// project computes the result columns, and those that only ORDER BY requires.
func (x *selection) project(s *syntax.Select, in *Relation, items []item, order []syntax.Order, sorted []*expr.Node) (*Relation, []Sort) {
	var columns []Column
	var values []*expr.Node
	taken := map[string]bool{}
	add := func(name string, n *expr.Node) string {
		c := Column{Name: name, Type: n.Type}
		if n.Op == expr.OpColumn && !taken[n.Name] && !isOuter(n.Name) {
			c.ID = n.Name // it is passed through
		} else {
			c.ID = x.id(name)
		}
		taken[c.ID] = true
		columns, values = append(columns, c), append(values, n)
		return c.ID
	}
	if x.Options.Maintained && x.depth > 1 && len(items) > 0 && items[0].node.ReadsClock() {
		add("", expr.Literal(boolean, expr.Constant{Int: 1})) // pruning keeps the first column if none is used; see FrozenClock
	}
	at := map[string]string{} // the column of a value
	for _, it := range items {
		at[it.node.String()] = add(it.name, it.node)
	}
	if w := in.Window; !s.Distinct || w != nil && taken[w.Start] && taken[w.End] {
		for _, c := range in.Columns { // the window columns are passed on as hidden columns
			if w != nil && (c.ID == w.Start || c.ID == w.End || c.ID == w.Time) && !taken[c.ID] {
				add("", c.node())
			}
		}
	}
	i := -1
	sorts := x.sorts(order, func(e syntax.Expr) string {
		i++
		if id := at[sorted[i].String()]; id != "" {
			return id
		}
		if s.Distinct {
			fail(e, "add the expression to the select list", "with SELECT DISTINCT, ORDER BY expressions must appear in the select list")
		}
		return add("", sorted[i])
	})
	if x.depth == 1 || s.Distinct || x.Options.MarksSubqueries { // an outer query can turn a condition in any other column into a filter
		in = x.markTemporal(in, columns, values, func(string) bool { return false })
	}
	r := x.withFullWindow(x.calc(in, nil, columns, values))
	if s.Distinct {
		r = x.distinct(r)
	}
	return r, sorts
}
