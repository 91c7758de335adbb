package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// where keeps the rows for which a condition is true. Its subqueries become joins.
func (b *Binder) where(in *Relation, names *scope, e syntax.Expr) *Relation {
	conditions := parts(e)
	if containsQuery(e) {
		if in, conditions = b.filterFirst(in, names, conditions); !b.Options.Once {
			in = b.optimized(in, names) // decorrelation uses its window and its time attributes
		}
		in = b.shared(in, atCopy, e.At().From)
	}
	b.around = in
	var plain []*expr.Node
	for _, part := range conditions {
		var joined bool
		if in, joined = b.semi(in, names, part); joined {
			continue
		}
		sb := b.binder(names)
		operand := func(v syntax.Expr) *expr.Node {
			if containsQuery(v) {
				return must(sb.Bind(v))
			}
			return must(b.binder(names).Bind(v))
		}
		sb.Before = func(e syntax.Expr) (*expr.Node, *syntax.Error) {
			if m := b.mark(names, e, b.guardsOf(sb, e), operand); m != nil {
				in = b.marked(in, m)
				return m.node, nil
			}
			q, ok := e.(*syntax.Subquery)
			if !ok {
				return nil, nil
			}
			one := b.single(names, q, b.guardsOf(sb, e))
			in = b.withSingle(in, &one)
			return one.node, nil
		}
		plain = append(plain, must(sb.Condition(part, "WHERE")))
	}
	return b.filter(in, b.all(e, plain))
}

// filterFirst applies the conditions that can precede the subqueries of a WHERE clause, and returns the
// others. A correlated subquery is then evaluated for the joined and filtered rows only.
func (b *Binder) filterFirst(in *Relation, names *scope, conditions []syntax.Expr) (_ *Relation, rest []syntax.Expr) {
	var first []*expr.Node
	for _, c := range conditions {
		if !containsQuery(c) {
			if n := must(b.binder(names).Condition(c, "WHERE")); Movable(n) {
				first = append(first, n)
				continue
			}
		}
		rest = append(rest, c)
	}
	return b.filter(in, And(first...)), rest
}

func containsQuery(e syntax.Expr) (found bool) {
	walk(e, func(e syntax.Expr) bool {
		found = found || isQuery(e)
		return !found
	})
	return found
}

// parts returns the conjuncts of a condition as it was written.
func parts(e syntax.Expr) []syntax.Expr { return appendParts(nil, e) }

func appendParts(all []syntax.Expr, e syntax.Expr) []syntax.Expr {
	c, ok := e.(*syntax.Call)
	if !ok || !c.Operator || c.Name.Text != "AND" {
		return append(all, e)
	}
	for _, a := range c.Args {
		all = appendParts(all, a)
	}
	return all
}

// semi converts EXISTS or IN with a subquery to a join. It returns false for other conditions.
func (b *Binder) semi(in *Relation, names *scope, e syntax.Expr) (*Relation, bool) {
	e = countAsExists(e)
	kind := "semi"
	if c, ok := e.(*syntax.Call); ok && c.Operator && c.Name.Text == "NOT" {
		kind, e = "anti", c.Args[0]
	}
	switch e := e.(type) {
	case *syntax.Subquery:
		if !e.Exists {
			return in, false
		}
		rows := b.forExistence(b.query(e.Query, names), true)
		r, outer := b.correlated(e, rows)
		if alwaysOne(rows) {
			if kind == "anti" {
				in = b.filter(in, expr.Literal(boolean, expr.Constant{}))
			}
			return in, true
		}
		return b.joined(e, kind, in, r, outer), true
	case *syntax.In:
		if e.Query == nil || containsQuery(e.Value) {
			return in, false
		}
		if e.Not {
			kind = map[string]string{"semi": "anti", "anti": "semi"}[kind]
		}
		r, conditions := b.correlated(e, b.forExistence(b.query(e.Query, names), false))
		var left operands
		compared := b.compared(e, r, func(v syntax.Expr) *expr.Node { return left.add(b, must(b.binder(names).Bind(v)), false) })
		in = left.computed(b, in, nil)
		for _, equal := range compared {
			if kind == "anti" && equal.Type.Nullable {
				equal = b.call(e, "IS NOT FALSE", equal) // an unknown comparison counts as a match
			}
			if _, readsOthers := reads(equal, r); b.Options.Maintained && !readsOthers && isTemporal(equal) {
				r = b.filter(r, equal)
				continue
			}
			b.countUnsupported(equal)
			conditions = append(conditions, equal)
		}
		return b.joined(e, kind, in, r, conditions), true
	}
	return in, false
}

// compared returns the comparisons of IN with the columns of its subquery.
func (b *Binder) compared(e *syntax.In, r *Relation, bind func(syntax.Expr) *expr.Node) []*expr.Node {
	values := []syntax.Expr{e.Value}
	if items, ok := e.Value.(*syntax.Items); ok && items.Kind == "ROW" {
		values = items.List
	}
	columns, by := r.Visible(), e.By
	if by == "" {
		by = "="
	}
	if len(values) != len(columns) || len(values) > 1 && by != "=" {
		fail(e, "", "cannot compare %d values with a subquery that returns %d columns", len(values), len(columns))
	}
	var out []*expr.Node
	for i, v := range values {
		comparison := b.compare(v, by, bind(v), columns[i].node())
		if all := complements[by]; e.Not && all != "" && !b.followsPostgres() && comparison.Args[0].Type.Kind.Approximate() {
			comparison = b.call(v, "NOT", b.call(v, all, comparison.Args...)) // NaN is unordered
		}
		out = append(out, comparison)
	}
	return out
}

// complements are the opposites of the ordering comparisons. The parser reads x > ALL (…) as NOT x <= ANY (…).
var complements = map[string]string{"<": ">=", "<=": ">", ">": "<=", ">=": "<"}

// mark is an EXISTS or IN subquery within a larger expression. A column holds its result for each row.
type mark struct {
	at         syntax.Node
	rows       *Relation
	conditions []*expr.Node
	compared   []*expr.Node // of IN
	left       operands
	guards     []*expr.Node
	node       *expr.Node
}

// mark binds such an expression. It returns nil for any other.
func (b *Binder) mark(names *scope, e syntax.Expr, guards []*expr.Node, bind func(syntax.Expr) *expr.Node) *mark {
	m := &mark{at: e, guards: guards}
	t, not := boolean, false
	switch e := e.(type) {
	case *syntax.Subquery:
		if !e.Exists {
			return nil
		}
		rows := b.query(e.Query, names)
		if alwaysOne(rows) {
			m.node = expr.Literal(boolean, expr.Constant{Int: 1})
			return m
		}
		m.rows, m.conditions = b.correlatedUnder(guards, e, rows)
	case *syntax.In:
		if e.Query == nil {
			return nil
		}
		m.rows, m.conditions = b.correlatedUnder(guards, e, b.query(e.Query, names))
		m.compared = b.compared(e, m.rows, func(v syntax.Expr) *expr.Node { return m.left.add(b, bind(v), len(guards) > 0) })
		not = e.Not
		for _, c := range m.compared {
			t.Nullable = t.Nullable || c.Type.Nullable
			b.countUnsupported(c)
		}
	default:
		return nil
	}
	column := expr.Column(b.id("found"), t)
	if m.node = column; not {
		m.node = b.call(e, "NOT", column)
	}
	return m
}

// marked adds the column of a mark: TRUE for a row with a match, NULL if a comparison is unknown, and otherwise FALSE.
func (b *Binder) marked(in *Relation, m *mark) *Relation {
	if m.rows == nil { // the result is a constant
		return in
	}
	column := m.node
	if column.Op == expr.OpCall {
		column = column.Args[0]
	}
	found := Column{ID: column.Name, Type: column.Type}
	in = m.left.computed(b, in, m.guards)
	in, guard := b.guardJoin(in, m.guards, slices.Concat(m.conditions, m.compared))
	equal := slices.Concat(guard, m.conditions, m.compared)
	u := &Union{KeepsTimes: !b.Options.Once}
	part := func(rows *Relation, v expr.Constant) {
		var columns []Column
		var values []*expr.Node
		for _, c := range in.Columns {
			c.Time = false
			columns, values = append(columns, c), append(values, c.node())
		}
		r := b.calc(rows, nil, append(columns, found), append(values, expr.Literal(found.Type, v)))
		for i := range r.Columns {
			r.Columns[i].Time = false
		}
		u.In = append(u.In, r)
	}
	part(b.joined(m.at, "semi", in, m.rows, equal), expr.Constant{Int: 1})
	rest := b.joined(m.at, "anti", in, m.rows, equal)
	if !found.Type.Nullable {
		part(rest, expr.Constant{})
	} else {
		// Equal or unknown: no comparison is FALSE.
		perhaps := slices.Concat(guard, m.conditions)
		test := "IS NOT FALSE"
		if len(m.compared) == 1 {
			test = "IS NULL" // the remaining rows have no equal value
		}
		for _, c := range m.compared {
			perhaps = append(perhaps, b.call(m.at, test, c))
		}
		part(b.joined(m.at, "semi", rest, m.rows, perhaps), expr.Constant{Null: true})
		part(b.joined(m.at, "anti", rest, m.rows, perhaps), expr.Constant{})
	}
	out := &Relation{Columns: u.In[0].Columns, Bounded: in.Bounded, Op: u}
	for _, r := range u.In {
		out.Changes = out.Changes || r.Changes
	}
	return out
}

// single is a scalar subquery before it is joined.
type single struct {
	at         *syntax.Subquery
	rows       *Relation // nil if node does not require a join
	conditions []*expr.Node
	guards     []*expr.Node
	column     string // in its rows; empty if node reads them directly
	node       *expr.Node
	counted    bool // it is 0 instead of NULL for an empty input
	id         string
}

// single binds a scalar subquery.
func (b *Binder) single(names *scope, q *syntax.Subquery, guards []*expr.Node) single {
	r := b.query(q.Query, names)
	columns := r.Visible()
	if len(columns) != 1 {
		fail(q, "", "a scalar subquery must return one column, got %d", len(columns))
	}
	value := columns[0]
	_, fn := resultOf(r, value.ID)
	out := single{at: q, counted: fn == "COUNT", guards: guards}
	if out.node = b.clockSubquery(r, value); out.node != nil {
		return out
	}
	if calc, ok := r.Op.(*Calc); (!ok || !oneRow(calc.In)) && !b.isConstantRow(r, value) {
		// In a stream, a second row can be retracted, and must not fail the job. Even one row can be two during an update.
		streams := !b.Options.Once
		if (streams || len(guards) > 0) && !r.UniqueOn() || streams && r.Changes {
			b.checkedOnUse(&out, r, value)
			return out
		}
		n := &groups{b: b, computed: map[string]string{}, known: map[string]*expr.Node{}}
		result := Column{ID: b.id("single"), Name: value.Name, Type: value.Type.Null()}
		n.calls, n.results = []Call{{Fn: "SINGLE_VALUE", Column: value.ID, ID: result.ID}}, []Column{result}
		r, value = b.grouped(r, nil, n), result
	}
	sparse, _ := resultOf(r, value.ID) // a missing row also yields NULL
	if nullOnEmpty(r, value.ID) {
		sparse = topGroup(r)
	}
	defer b.omitEmpty(sparse)()
	r, out.conditions = b.correlatedUnder(guards, q, r)
	out.rows, out.column, out.id = r, value.ID, b.id("value")
	b.inheritCollation(out.id, columns[0].node())
	out.node = expr.Column(out.id, value.Type.Null())
	return out
}

// omitEmpty declares that the subquery being bound does not require the result of a global aggregate over no rows. The
// aggregate can be nil. The caller must call the returned function after decorrelation.
func (b *Binder) omitEmpty(g *Group) (done func()) {
	before := b.sparse
	if b.sparse = g; g != nil {
		g.OmitEmpty = true
	}
	return func() { b.sparse = before }
}

// withSingle joins the value of a scalar subquery.
func (b *Binder) withSingle(in *Relation, s *single) *Relation {
	if s.rows == nil {
		return in
	}
	in, guard := b.guardJoin(in, s.guards, s.conditions)
	out := b.joined(s.at, "left", in, s.rows, slices.Concat(guard, s.conditions))
	if s.column == "" {
		return out
	}
	n := out.Find(s.column).node()
	if s.counted {
		n = b.call(s.at, "COALESCE", n, expr.Literal(n.Type.Or(false), expr.Constant{}))
		n.Type.Nullable = true
	}
	return b.extend(out, []Column{{ID: s.id, Type: n.Type}}, []*expr.Node{n})
}

// resultOf returns the global aggregation whose unmodified result a column is, and its function, or else nil.
func resultOf(r *Relation, id string) (*Group, string) {
	switch op := r.Op.(type) {
	case *Calc:
		for i, c := range r.Columns {
			if c.ID == id && op.Values[i].Op == expr.OpColumn && op.Where == nil {
				return resultOf(op.In, op.Values[i].Name)
			}
		}
	case *Group:
		for _, c := range op.Calls {
			if c.ID == id && len(op.Keys) == 0 {
				return op, c.Fn
			}
		}
	}
	return nil, ""
}

// nullOnEmpty reports whether a column is computed from a global aggregation and is NULL if that has no
// input. A correlated subquery then needs no row for the outer rows that match nothing.
func nullOnEmpty(r *Relation, id string) bool {
	switch op := r.Op.(type) {
	case *Calc:
		at := slices.Index(IDs(r.Columns), id)
		return at >= 0 && PropagatesNull(op.Values[at], func(id string) bool { return nullOnEmpty(op.In, id) })
	case *Group:
		return len(op.Keys) == 0 && slices.ContainsFunc(op.Calls, func(c Call) bool {
			return c.ID == id && slices.Contains([]string{"SUM", "AVG", "MIN", "MAX"}, c.Fn)
		})
	}
	return false
}

// alwaysOne reports whether a relation always has exactly one row, as a global aggregation does.
func alwaysOne(r *Relation) bool {
	for {
		calc, ok := r.Op.(*Calc)
		if !ok {
			return oneRow(r)
		}
		if calc.Where != nil {
			return false
		}
		r = calc.In
	}
}

// oneRow reports whether a relation has at most one row.
func oneRow(r *Relation) bool {
	g, ok := r.Op.(*Group)
	return ok && len(g.Keys) == 0
}
