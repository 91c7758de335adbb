package query

import (
	"maps"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func (b *Binder) query(q *syntax.Query, outer *scope) *Relation {
	if q.Embedded != nil {
		defer b.enterPostgres()()
	}
	before := b.common
	b.depth++
	defer func() { b.common, b.depth = before, b.depth-1 }()
	b.common = slices.Clip(b.common)
	for i := range q.With {
		b.common = append(b.common, commonTable{name: q.With[i].Name.Text, query: &q.With[i], visible: len(b.common), outer: outer})
	}
	defer b.unread(q, len(before), outer)
	if s, ok := q.Body.(*syntax.Select); ok {
		r, order := b.selection(s, outer, q.Order)
		return b.ordered(q, r, order)
	}
	if _, ok := q.Body.(*syntax.Nested); ok {
		b.depth--
		defer func() { b.depth++ }()
	}
	r := b.body(q.Body, outer)
	seen, columns := b.binder(scopeOf(r, "", outer)), r.Visible()
	var more []Column
	var values []*expr.Node
	order := b.sorts(q.Order, func(e syntax.Expr) string {
		n := asKey(must(seen.Bind(e)))
		if l, ok := e.(*syntax.Literal); ok && l.Kind == "NUMBER" {
			n = columns[position(l, n, len(columns))].node()
		}
		if n.Op == expr.OpColumn {
			return n.Name
		}
		more, values = append(more, Column{ID: b.id("order"), Type: n.Type}), append(values, n)
		return more[len(more)-1].ID
	})
	return b.ordered(q, b.extend(r, more, values), order)
}

// position returns the column index for an ordinal, as in ORDER BY 2.
func position(at *syntax.Literal, n *expr.Node, columns int) int {
	number, whole := integer(n)
	if !whole || number < 1 || number > int64(columns) {
		fail(at, "", "unknown column %s in ORDER BY", at.Text)
	}
	return int(number) - 1
}

// unread binds the unreferenced WITH queries to report their errors. It starts with the last one, which can read the
// others.
func (b *Binder) unread(q *syntax.Query, first int, outer *scope) {
	for i := range slices.Backward(q.With) {
		if !b.read[&q.With[i]] {
			discard := b.Options.Meter.Scope()
			b.scratch().commonTable(&commonTable{query: &q.With[i], visible: first + i, outer: outer}, outer)
			discard()
		}
	}
}

// scratch returns a copy of the binder whose results are discarded. It does not affect the IDs of later columns.
func (b *Binder) scratch() *Binder {
	b.Options.Meter.Step(len(b.used))
	c := *b
	c.used, c.numbered, c.clockColumns = maps.Clone(b.used), maps.Clone(b.numbered), maps.Clone(b.clockColumns)
	c.collations = maps.Clone(b.collations)
	return &c
}

func (b *Binder) body(body syntax.Body, outer *scope) *Relation {
	switch body := body.(type) {
	case *syntax.Select:
		r, _ := b.selection(body, outer, nil)
		return r
	case *syntax.Nested:
		return b.query(body.Query, outer)
	case *syntax.Values:
		return b.values(body, outer)
	case *syntax.SetOperation:
		return b.setOperation(body, outer)
	}
	fail(body, "", "expected a query")
	return nil
}

// values binds rows of constants and of outer columns.
func (b *Binder) values(v *syntax.Values, outer *scope) *Relation {
	r := &Relation{Bounded: true}
	var rows [][]*expr.Node
	for _, row := range v.Rows {
		if len(row) != len(v.Rows[0]) {
			fail(row[0], "", "this row has %d values, but the first row has %d", len(row), len(v.Rows[0]))
		}
		var nodes []*expr.Node
		for i, e := range row {
			n := must(b.binder(&scope{outer: outer}).Bind(e))
			if n.Type.Kind == sqltype.Null {
				fail(e, "use CAST(NULL AS type)", "cannot determine the type of NULL")
			}
			if len(rows) > 0 {
				common, ok := b.commonType(e, r.Columns[i].Type, n.Type)
				if !ok {
					fail(e, "", "type %s does not match type %s in the preceding rows", n.Type.Plain(), r.Columns[i].Type.Plain())
				}
				r.Columns[i].Type = common
			} else {
				r.Columns = append(r.Columns, Column{ID: b.id("EXPR$" + string(rune('0'+i%10))), Name: nameOf(nil, i), Type: n.Type})
			}
			nodes = append(nodes, n)
		}
		rows = append(rows, nodes)
	}
	for i := range r.Columns {
		for j, row := range rows {
			row[i] = b.unify(v.Rows[j][i], row[i], r.Columns[i].Type)
		}
	}
	if slices.ContainsFunc(rows, func(row []*expr.Node) bool { return slices.ContainsFunc(row, Correlated) }) {
		u := &Union{}
		for _, row := range rows {
			one, _ := b.from(nil, nil)
			u.In = append(u.In, b.calc(one, nil, slices.Clone(r.Columns), row))
		}
		r.Op = u
		return r
	}
	r.Op = &Values{Rows: rows}
	return r
}

// cast converts a value to a type, unless it already has that type.
func (b *Binder) cast(at syntax.Node, n *expr.Node, to sqltype.Type) *expr.Node {
	if n.Type.Same(to) {
		return n
	}
	out, err := b.coercion(at).Cast(n, to.Or(n.Type.Nullable))
	if err != nil {
		fail(at, "", "%v", err)
	}
	if folded, ok := expr.Fold(out); ok {
		return folded
	}
	return out
}

// setOperation binds UNION, INTERSECT and EXCEPT. The latter two count how often a row is
// on each side.
func (b *Binder) setOperation(o *syntax.SetOperation, outer *scope) *Relation {
	l, recursion := b.body(o.Left, outer), b.recursionOf(o)
	var r *Relation
	if recursion != nil {
		r = b.recursiveTerm(o, recursion, l, outer)
	} else {
		r = b.body(o.Right, outer)
	}
	ls, rs := l.Visible(), r.Visible()
	if len(ls) != len(rs) {
		fail(o.Right, "", "both inputs of %s must have the same number of columns, got %d and %d", o.Kind, len(ls), len(rs))
	}
	if recursion != nil && recursion.previous != nil {
		return b.recursiveUnion(o, recursion, l, r)
	}
	out := &Relation{Changes: l.Changes || r.Changes, Bounded: l.Bounded && r.Bounded}
	for i := range ls {
		left, right := ls[i].Type, rs[i].Type
		if b.isUntypedNull(r, rs[i]) {
			right = left.Null()
		} else if b.isUntypedNull(l, ls[i]) {
			left = right.Null()
		}
		common, ok := b.commonType(o, left, right)
		if !ok || (left.Kind == sqltype.Date) != (right.Kind == sqltype.Date) && common.Kind.Temporal() {
			fail(o.Right, "CAST one of the columns", "column %d has incompatible types %s and %s", i+1, ls[i].Type.Plain(), rs[i].Type.Plain())
		}
		now := o.Kind == "UNION" && o.All && ls[i].Now && rs[i].Now
		out.Columns = append(out.Columns, Column{ID: b.id(ls[i].Name), Name: ls[i].Name, Type: common, Time: ls[i].Time && rs[i].Time, Now: now})
	}
	if left, right := b.unionWindowTimes(l, r); left != nil {
		ls, rs = append(ls, *left), append(rs, *right)
		out.Columns = append(out.Columns, Column{ID: b.id("window_time"), Type: left.Type.Or(right.Type.Nullable)})
	}
	n := len(out.Columns)
	if o.Kind != "UNION" {
		for _, name := range []string{"left", "right"} {
			out.Columns = append(out.Columns, Column{ID: b.id(name), Type: sqltype.Of(sqltype.BigInt)})
		}
	}
	align := func(at syntax.Node, side *Relation, columns []Column, own int) *Relation {
		var values []*expr.Node
		for i, c := range columns {
			value := c.node()
			if b.isUntypedNull(side, c) {
				value = expr.NullOf(out.Columns[i].Type)
			}
			values = append(values, b.unify(at, value, out.Columns[i].Type))
		}
		for i := n; i < len(out.Columns); i++ {
			v := int64(0)
			if i-n == own {
				v = 1
			}
			values = append(values, expr.Literal(sqltype.Of(sqltype.BigInt), expr.Constant{Int: v}))
		}
		return b.calc(side, nil, slices.Clone(out.Columns), values)
	}
	out = out.With(&Union{In: []*Relation{align(o.Left, l, ls, 0), align(o.Right, r, rs, 1)}, KeepsTimes: b.finalizes(out)})
	switch {
	case o.Kind != "UNION":
		return b.counted(o, out, n)
	case !o.All:
		return b.distinct(out)
	}
	return out
}

// counted derives the rows of INTERSECT and EXCEPT from their counts on each side.
func (b *Binder) counted(o *syntax.SetOperation, all *Relation, n int) *Relation {
	g := &groups{b: b, computed: map[string]string{}, known: map[string]*expr.Node{}}
	var keys []string
	for _, c := range all.Columns[:n] {
		keys = append(keys, c.ID)
	}
	var sides [2]*expr.Node
	for i, c := range all.Columns[n:] {
		id := b.id("sum")
		g.calls = append(g.calls, Call{Fn: "SUM", Column: c.ID, ID: id, Bounded: true})
		g.results = append(g.results, Column{ID: id, Type: c.Type})
		sides[i] = expr.Column(id, c.Type)
	}
	r := b.groupedByCollation(all, keys, g)
	zero := expr.Literal(sides[0].Type, expr.Constant{})
	times := b.call(o, "-", sides[0], sides[1])
	switch {
	case o.Kind == "INTERSECT" && o.All:
		times = b.call(o, "LEAST", sides[0], sides[1])
	case o.Kind == "INTERSECT":
		return b.filter(r, b.call(o, "AND", b.call(o, ">", sides[0], zero), b.call(o, ">", sides[1], zero)))
	case !o.All:
		return b.filter(r, b.call(o, "AND", b.call(o, ">", sides[0], zero), b.call(o, "=", sides[1], zero)))
	}
	id := b.id("times")
	r = b.extend(r, []Column{{ID: id, Type: sides[0].Type}}, []*expr.Node{times})
	return &Relation{Columns: r.Columns, Changes: r.Changes, Bounded: r.Bounded, Op: &Repeat{In: r, Times: id}}
}

// distinct removes duplicate rows.
func (b *Binder) distinct(in *Relation) *Relation {
	var keys []string
	for _, c := range in.Visible() {
		if keys = append(keys, c.ID); b.clockColumns[c.ID] == clockInCondition {
			b.ClockFilters.Unsupported++
		}
	}
	if w := in.Window; w != nil && !slices.Contains(keys, w.Time) {
		keys = append(keys, w.Time) // as in GROUP BY, it is a window aggregation
	}
	return b.groupedByCollation(in, keys, nil)
}

// sorts returns the columns of ORDER BY.
func (b *Binder) sorts(order []syntax.Order, bind func(syntax.Expr) string) []Sort {
	var out []Sort
	for _, o := range order {
		by := Sort{Column: bind(o.By), Descending: o.Descending}
		if o.NullsLast != nil {
			by.NullsApart = *o.NullsLast != o.Descending // NULL is the least value
		}
		out = append(out, by)
	}
	return out
}

// ordered applies ORDER BY, LIMIT and OFFSET.
func (b *Binder) ordered(q *syntax.Query, r *Relation, order []Sort) *Relation {
	if q.Limit == nil && q.Skip == nil && (len(q.Order) == 0 || b.depth > 1) {
		return r // the order of a subquery has no effect
	}
	number := func(e syntax.Expr, what string) int64 {
		if e == nil {
			return 0
		}
		n, ok := integer(must(b.binder(&scope{}).Bind(e)))
		if !ok || n < 0 {
			fail(e, "", "%s requires a non-negative integer", what)
		}
		return n
	}
	limit, skip := number(q.Limit, "LIMIT"), number(q.Skip, "OFFSET")
	if q.Limit != nil && limit == 0 {
		return b.filter(r, expr.Literal(boolean, expr.Constant{}))
	}
	if q.Limit == nil && skip == 0 && !b.Options.Once && hasDistinctOn(q) {
		return r // the order has selected the rows, and a stream cannot be sorted
	}
	// Clients write the largest integer for "no limit", so the sums below must not overflow.
	skip = min(skip, math.MaxInt64-1)
	limit = min(limit, math.MaxInt64-skip)
	r, order = b.withSortKeys(r, order)
	rank := &Rank{In: r, Order: order, First: skip + 1, AtEnd: b.Options.Once, LastWins: b.latestFirst(r, order)}
	if limit > 0 {
		rank.Last = skip + limit
	} else if !b.Options.Once {
		byTime := len(order) > 0 && !order[0].Descending && r.Find(order[0].Column).Time
		switch {
		case len(order) > 0 && !byTime && !order[0].Descending && r.Find(order[0].Column).Now && !r.Changes && q.Skip == nil:
			return r // rows arrive in the order of their processing time
		case len(order) > 0 && !byTime:
			fail(q.Order[0].By, "add LIMIT", "in streaming mode, ORDER BY without LIMIT must start with a time attribute in ascending order")
		case r.Bounded:
		case q.Skip != nil:
			fail(q.Skip, "add LIMIT", "OFFSET without LIMIT is not supported on an unbounded input")
		case r.Changes:
			fail(q.Order[0].By, "add LIMIT", "ORDER BY without LIMIT is not supported on an updating input")
		default: // an OVER window without functions emits its rows in order as the watermark passes them
			return &Relation{Columns: r.Columns, Op: &Over{In: r, Time: order[0].Column, Then: order[1:], Rows: true, Frame: Frame{Preceding: -1}}}
		}
		rank.AtEnd = true
	}
	return &Relation{Columns: r.Columns, Changes: !rank.AtEnd, Bounded: r.Bounded, Op: rank}
}
