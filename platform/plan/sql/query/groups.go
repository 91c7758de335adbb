package query

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// isGroupCall reports whether an expression is a call that has a value only for a group.
func (b *Binder) isGroupCall(e syntax.Expr) bool {
	c, ok := e.(*syntax.Call)
	return ok && !c.Operator && (b.aggregateOf(c) != "" || strings.HasPrefix(c.Name.Text, "GROUP") || isWindowPart(c.Name.Text))
}

func isWindowPart(name string) bool {
	kind, part, _ := strings.Cut(name, "_")
	return windowKinds[kind] != "" && windowParts["_"+part] != nil
}

// groups is the state of a GROUP BY clause that is being bound.
type groups struct {
	b      *Binder
	inner  *scope // of the rows that are grouped
	in     *Relation
	keys   []key
	sets   [][]int // the key numbers of each grouping set; nil means one set of all keys
	which  string  // the column with the set number
	setsAt int     // their offset in the script

	window   *Window // of GROUP BY TUMBLE(…), whose columns are keys
	of       string  // the text of its arguments
	byClock  bool    // the window is in processing time
	columns  []Column
	values   []*expr.Node // the values that are computed before grouping
	calls    []Call
	results  []Column
	computed map[string]string // value -> its column
	known    map[string]*expr.Node
	queries  map[string]map[string]*expr.Node // the subqueries that were joined to the rows, by text and by guards

	byCollation *Relation // the aggregation below the result of groupedByCollation, or nil

	// before examines every subexpression of the select list. These fields keep that linear.
	groupCalls, subqueries search
	probe                  *scalar.Binder
	identities             expr.Identities
}

type key struct {
	text   string // of the expression
	id     int    // of the expression in groups.identities
	column Column
}

func (b *Binder) groupBy(s *syntax.Select, in *Relation, names *scope) *groups {
	g := &groups{b: b, inner: names, in: in, computed: map[string]string{}, known: map[string]*expr.Node{}, queries: map[string]map[string]*expr.Node{}}
	var plain []int
	for _, e := range b.groupingList(s.Group) {
		c, ok := e.(*syntax.Call)
		switch {
		case ok && c.Operator && isGrouping(c.Name.Text):
			g.grouping(c)
		case ok && windowKinds[c.Name.Text] != "":
			g.groupWindow(c)
		default:
			plain = append(plain, g.key(e))
		}
	}
	g.includeInAllSets(plain)
	return g
}

// groupingList replaces each parenthesized list of grouping expressions by its elements.
func (b *Binder) groupingList(list []syntax.Expr) (flat []syntax.Expr) {
	isLiteral := func(e syntax.Expr) bool { _, ok := e.(*syntax.Literal); return ok }
	for _, e := range list {
		row, ok := e.(*syntax.Items)
		if ok && row.Kind == "ROW" && !slices.ContainsFunc(row.List, isLiteral) {
			flat = append(flat, b.groupingList(row.List)...)
		} else {
			flat = append(flat, e)
		}
	}
	return flat
}

// isVisible reports whether a column of the ungrouped rows has a value for a group.
func (g *groups) isVisible(column *expr.Node) bool {
	return isOuter(column.Name) || slices.ContainsFunc(g.keys, func(k key) bool { return k.text == column.String() })
}

// key adds an expression of GROUP BY and returns its number.
func (g *groups) key(e syntax.Expr) int {
	g.b.refuseAggregates(e, "GROUP BY", "compute the aggregate in a subquery")
	if l, ok := e.(*syntax.Literal); ok && l.Kind == "NUMBER" {
		fail(l, "refer to the column by name instead of by position", "cannot group by the constant %s", l.Text)
	}
	n := asKey(must(g.binder().Bind(e)))
	text := n.String()
	for i, k := range g.keys {
		if k.text == text {
			return i
		}
	}
	id := g.compute(n)
	g.keys = append(g.keys, key{text, g.identities.Of(n), Column{ID: id, Type: n.Type}})
	return len(g.keys) - 1
}

// binder returns a binder for expressions over the ungrouped rows. Subqueries are joined to these rows.
func (g *groups) binder() *scalar.Binder {
	sb := g.b.binder(g.inner)
	sb.Before = func(e syntax.Expr) (*expr.Node, *syntax.Error) {
		if !isQuery(e) {
			return nil, nil
		}
		return g.subquery(e, g.b.guardsOf(sb, e)), nil
	}
	return sb
}

// isQuery reports whether an expression is a subquery, or IN with a subquery.
func isQuery(e syntax.Expr) bool {
	if in, ok := e.(*syntax.In); ok {
		return in.Query != nil
	}
	_, ok := e.(*syntax.Subquery)
	return ok
}

// compute adds a value that is computed before grouping, and returns its column.
func (g *groups) compute(n *expr.Node) string {
	text := n.String()
	if id := g.computed[text]; id != "" {
		return id
	}
	c := Column{Type: n.Type}
	if n.Op == expr.OpColumn && !isOuter(n.Name) {
		c.ID = n.Name
	} else {
		c.ID = g.b.id("value")
	}
	g.computed[text] = c.ID
	g.b.inheritCollation(c.ID, n)
	g.columns, g.values = append(g.columns, c), append(g.values, n)
	return c.ID
}

// apart computes the argument of an aggregate, which must see a key even if a grouping set omits it.
func (g *groups) apart(n *expr.Node) string {
	if g.sets == nil || !slices.ContainsFunc(g.keys, func(k key) bool { return k.text == n.String() }) {
		return g.compute(n)
	}
	text := "aggregated " + n.String()
	if g.computed[text] == "" {
		id := g.b.id("value")
		g.computed[text] = id
		g.columns, g.values = append(g.columns, Column{ID: id, Type: n.Type}), append(g.values, n)
	}
	return g.computed[text]
}

// groupWindow binds the legacy window syntax, such as GROUP BY TUMBLE(time, size).
func (g *groups) groupWindow(c *syntax.Call) {
	if g.window != nil {
		fail(c, "", "GROUP BY supports only one window")
	}
	if err := g.binder().CheckModifiers(c); err != nil {
		panic(err)
	}
	if c.Over != nil {
		fail(c, "", "%s cannot be used with OVER", c.Name.Text)
	}
	if c.Name.Text == "CUMULATE" {
		fail(c, "use FROM TABLE("+windowKinds[c.Name.Text]+")", "CUMULATE is not supported in GROUP BY")
	}
	if len(c.Args) < 2 {
		fail(c, "use "+c.Name.Text+"(time, INTERVAL '10' MINUTE)", "%s requires a time column and an interval", c.Name.Text)
	}
	time := must(g.b.binder(g.inner).Bind(c.Args[0]))
	g.b.timeOf(c.Args[0], g.in, time, c.Name.Text)
	g.byClock = g.in.Find(time.Name).Now
	var spans []int64
	for _, a := range c.Args[1:] {
		spans = append(spans, g.b.span(a, g.inner))
	}
	if c.Name.Text == "SESSION" {
		g.in = g.b.sessions(c, g.in, time.Name, spans, nil)
	} else {
		g.in = g.b.windows(c, g.in, strings.ToLower(c.Name.Text), time, spans)
	}
	g.window, g.of = g.in.Window, g.windowText(c)
	for _, id := range []string{g.window.Start, g.window.End, g.window.Time} {
		n := g.in.Find(id).node()
		g.keys = append(g.keys, key{n.String(), g.identities.Of(n), Column{ID: g.compute(n), Type: n.Type}})
	}
}

// windowParts are the parts of a group window, by the suffix of the function's name.
var windowParts = map[string]func(*Window) string{
	"_START": func(w *Window) string { return w.Start }, "_END": func(w *Window) string { return w.End },
	"_ROWTIME": func(w *Window) string { return w.Time }, "_PROCTIME": func(w *Window) string { return w.Time },
}

// before binds aggregates and keys. All other expressions are composed of them.
func (g *groups) before(e syntax.Expr) (*expr.Node, *syntax.Error) {
	if c, ok := e.(*syntax.Call); ok {
		if fn := g.b.aggregateOf(c); fn != "" {
			return g.aggregate(c, fn), nil
		}
		switch c.Name.Text {
		case "GROUPING", "GROUPING_ID":
			return g.groupingOf(c), nil
		case "GROUP_ID":
			return g.groupID(c), nil
		}
		if n := g.windowPart(c); n != nil {
			return n, nil
		}
	}
	if _, ok := e.(*syntax.Literal); ok || g.groupCalls.contains(e, g.b.isGroupCall) || g.subqueries.contains(e, isQuery) && g.asksAnew(e) {
		return nil, nil
	}
	if g.probe == nil {
		g.probe = g.binder()
		g.probe.Probing = true
	}
	n, err := g.probe.Bind(e)
	if err != nil {
		return nil, err
	}
	ofOuterQuery := n.Op == expr.OpColumn && isOuter(n.Name)
	id := g.identities.Of(n)
	for _, k := range g.keys {
		if k.id == id {
			return g.keyNode(k), nil
		}
	}
	if ofOuterQuery {
		return n, nil
	}
	if c, ok := e.(*syntax.Column); ok {
		fail(c, "add the column to GROUP BY, or use an aggregate function such as MAX", "column %s must appear in GROUP BY or be used in an aggregate function", c.Parts[len(c.Parts)-1].Text)
	}
	return nil, nil
}

func (g *groups) keyNode(k key) *expr.Node {
	t := k.column.Type
	if g.sets != nil && !t.Nullable { // it is NULL in a set that omits it
		at := slices.IndexFunc(g.keys, func(o key) bool { return o.id == k.id })
		t.Nullable = g.inSets(at) && slices.ContainsFunc(g.sets, func(set []int) bool { return !slices.Contains(set, at) })
	}
	return expr.Column(k.column.ID, t)
}

// inSets reports whether any grouping set lists a key. The other keys belong to every set.
func (g *groups) inSets(at int) bool {
	return slices.ContainsFunc(g.sets, func(set []int) bool { return slices.Contains(set, at) })
}

// column binds a column of *, which must be a key.
func (g *groups) column(at syntax.Node, n *expr.Node) *expr.Node {
	for _, k := range g.keys {
		if k.text == n.String() {
			return g.keyNode(k)
		}
	}
	fail(at, "list the columns explicitly", "the * in the select list includes column %s, which does not appear in GROUP BY", n.Name)
	return nil
}

func (g *groups) windowPart(c *syntax.Call) *expr.Node {
	for suffix, part := range windowParts {
		if kind, ok := strings.CutSuffix(c.Name.Text, suffix); ok && windowKinds[kind] != "" {
			if g.window == nil {
				fail(c, "add GROUP BY "+kind+"(…)", "%s requires a matching window in GROUP BY", c.Name.Text)
			}
			if g.windowText(c) != g.of {
				fail(c, "use the same arguments as in GROUP BY", "the arguments of %s do not match the window in GROUP BY", c.Name.Text)
			}
			if suffix == "_PROCTIME" {
				return g.processingTimeOf(c)
			}
			n := g.in.Find(part(g.window)).node()
			if suffix == "_ROWTIME" {
				n.Type.Nullable = true // as declared when this was the only window syntax
			}
			return n
		}
	}
	return nil
}

// windowText returns the time and the intervals of a window, for comparison.
func (g *groups) windowText(c *syntax.Call) string {
	kind, _, _ := strings.Cut(c.Name.Text, "_")
	for _, a := range c.Args {
		kind += "," + must(g.b.binder(g.inner).Bind(a)).String()
	}
	return kind
}

func first(args []syntax.Expr) syntax.Expr {
	if len(args) == 0 {
		return nil
	}
	return args[0]
}

// build returns the grouped relation, once all aggregates are known.
func (g *groups) build(*Relation) *Relation {
	if len(g.queries) > 0 && !g.b.Options.Once {
		g.in = g.b.optimize(g.in) // a subquery that becomes a window join preserves the window
	}
	in := g.in
	if of := in.grouped; of != nil && g.sets == nil && g.bySession(of) {
		in = of
	}
	if len(g.columns) == 0 { // a global COUNT(*)
		g.columns, g.values = []Column{{ID: g.b.id("one"), Type: boolean}}, []*expr.Node{expr.Literal(boolean, expr.Constant{Int: 1})}
	}
	if len(g.keys)+len(g.calls) == 0 { // a relation requires a column
		g.result("", Call{Fn: "COUNT"}, "rows", sqltype.Of(sqltype.BigInt))
	}
	if s, ok := in.Op.(*Sessions); ok {
		return g.ofSessions(s)
	}
	var ids []string
	for _, k := range g.keys {
		ids = append(ids, k.column.ID)
	}
	if w := in.Window; w != nil && g.alwaysGroupsBy(w.Start) && g.alwaysGroupsBy(w.End) {
		g.compute(in.Find(w.Time).node())
		if !slices.Contains(ids, w.Time) {
			ids = append(ids, w.Time)
		}
	}
	rows := g.b.calc(g.markTemporal(in), nil, g.columns, g.values)
	if g.sets != nil {
		return g.unionOfSets(g.b.shared(rows, atCopy, g.setsAt), ids)
	}
	if windowed := g.b.withFullWindow(rows); windowed != rows && windowed.Window.within(ids) {
		rows, ids = windowed, append(ids, windowed.Window.Time)
	}
	out := g.b.groupedByCollation(rows, ids, g)
	if len(ids) == 0 && g.b.ClockFilters.Maintained > 0 && HasTemporalFilter(rows) {
		out.Op.(*Group).KeepEmpty = true
	}
	return out
}

// grouped groups a relation by some of its columns; g has the aggregates, if there are any.
func (b *Binder) grouped(in *Relation, keys []string, g *groups) *Relation {
	if slices.ContainsFunc(keys, func(id string) bool { return in.Find(id).Type.Kind.Nested() }) {
		return b.groupedByParts(in, keys, g)
	}
	b.rejectFilteredWindow(in, keys)
	op := &Group{In: in, Keys: keys}
	out := &Relation{Changes: !b.Options.Once, Bounded: in.Bounded, Op: op}
	if w := in.Window; w.within(keys) && slices.Contains(keys, w.Time) {
		op.Close, out.Window, out.Changes = w.Time, w, false
	}
	for _, id := range keys {
		c := *in.Find(id)
		c.Time = op.Close == id
		out.Columns = append(out.Columns, c)
	}
	if g != nil {
		op.Calls = g.calls
		b.trackClockInCalls(g.calls)
		out.Columns = append(out.Columns, g.results...)
	}
	if op.Close != "" {
		op.In, op.Emit = b.withSessionLateness(in), b.emitUpdates(out)
	}
	return out
}

// groupedByParts groups by arrays, maps and rows. It compares their JSON, and takes the value from the first row.
func (b *Binder) groupedByParts(in *Relation, keys []string, g *groups) *Relation {
	own := groups{b: b}
	if g != nil {
		own = *g
	}
	out := slices.Clone(keys)
	firsts := map[string]string{}
	for i, id := range keys {
		c := in.Find(id)
		if !c.Type.Kind.Nested() {
			continue
		}
		text := b.keyText(syntax.Span{}, c.node())
		key := Column{ID: b.id("key"), Type: text.Type}
		in = b.extend(in, []Column{key}, []*expr.Node{text})
		first := Column{ID: b.id("first_value"), Type: c.Type}
		out[i], firsts[id] = key.ID, first.ID
		own.calls = append(slices.Clip(own.calls), Call{Fn: "FIRST_VALUE", Column: id, ID: first.ID})
		own.results = append(slices.Clip(own.results), first)
	}
	r := b.grouped(in, out, &own)
	var columns []Column
	var values []*expr.Node
	for _, id := range keys {
		c := *in.Find(id)
		from := c.ID
		if first := firsts[id]; first != "" {
			from = first
		}
		columns, values = append(columns, c), append(values, expr.Column(from, c.Type))
	}
	if g != nil {
		for _, c := range g.results {
			columns, values = append(columns, c), append(values, c.node())
		}
	}
	return b.calc(r, nil, columns, values)
}
