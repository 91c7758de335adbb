package query

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func (b *Binder) join(t *syntax.Join, outer *scope) (*Relation, *scope) {
	l, ls := b.from(t.Left, outer)
	switch right := t.Right.(type) {
	case *syntax.TableName:
		if right.AsOf != nil {
			return b.versions(t, right, b.optimize(l), ls, outer)
		}
	case *syntax.TableCall:
		if b.isLateralSeries(t, right) {
			b.requireOn(t, generateSeries)
			return b.series(t, right, l, ls, outer)
		}
		if right.Name.Text == "UNNEST" {
			b.requireOn(t, "UNNEST")
			return b.unnest(t, right, l, ls, outer)
		}
	case *syntax.TableQuery:
		if right.Lateral {
			b.requireOn(t, "LATERAL")
			return b.lateral(t, right, l, ls, outer)
		}
	}
	r, rs := b.from(t.Right, outer)
	both := &scope{tables: append(slices.Clone(ls.tables), rs.tables...), outer: outer}
	for _, a := range ls.tables {
		if a.name != "" && slices.ContainsFunc(rs.tables, func(b visible) bool { return b.name == a.name }) {
			fail(t.Right, "use AS to give one of the tables an alias", "table name %s is specified more than once", a.name)
		}
	}
	kind := map[string]string{"INNER": "inner", "CROSS": "inner", "LEFT": "left", "RIGHT": "right", "FULL": "full"}[t.Kind]
	shared := t.Using
	if t.Natural {
		for _, c := range l.Visible() {
			if slices.ContainsFunc(r.Visible(), func(o Column) bool { return o.Name == c.Name }) {
				shared = append(shared, syntax.Name{Span: t.Span, Text: c.Name})
			}
		}
	}
	var parts []*expr.Node
	for _, name := range shared {
		parts = append(parts, b.compare(name, "=", must(ls.Column([]syntax.Name{name})), must(rs.Column([]syntax.Name{name}))))
	}
	if t.On != nil {
		b.refuseAggregates(t.On, "ON", "compute the aggregate in a subquery, and join the subquery")
		if containsQuery(t.On) && b.subqueryReadsRight(t.On, ls, rs, outer) {
			out := b.joinOnSubquery(t, kind, [2]*Relation{l, r}, [2]*scope{ls, rs}, both)
			both.follow(out)
			return out, both
		}
		b.around = l
		on := b.binder(both)
		on.Before = func(e syntax.Expr) (*expr.Node, *syntax.Error) { // of the rows on the left
			if m := b.mark(ls, e, b.guardsOf(on, e), func(v syntax.Expr) *expr.Node { return must(b.binder(ls).Bind(v)) }); m != nil {
				l = b.marked(l, m)
				return m.node, nil
			}
			q, ok := e.(*syntax.Subquery)
			if !ok {
				return nil, nil
			}
			one := b.single(ls, q, b.guardsOf(on, e))
			l = b.withSingle(l, &one)
			return one.node, nil
		}
		parts = append(parts, Conjuncts(must(on.Condition(t.On, "ON")))...)
	}
	l, r, parts, after := b.splitTemporalJoin(kind, l, r, parts)
	if kind == "inner" {
		parts = slices.DeleteFunc(parts, func(p *expr.Node) bool {
			foreign := b.foreign(p, l, r)
			if foreign {
				after = append(after, p)
			}
			return foreign
		})
	}
	out := b.joinedTables(t, kind, l, r, parts)
	if len(after) > 0 {
		out = b.filter(out, b.all(t, after))
	}
	both.follow(out)
	if len(shared) > 0 {
		return b.merged(t, out, ls, rs, both, shared)
	}
	return out, both
}

// requireOn rejects USING and NATURAL for the kinds of joins that read only ON.
func (b *Binder) requireOn(t *syntax.Join, kind string) {
	if t.Natural || len(t.Using) > 0 {
		fail(t, "specify the join condition in an ON clause", "USING and NATURAL are not supported in a join with %s", kind)
	}
}

// joinedTables is like joined for a join in FROM, to which a STATE_TTL hint can apply.
func (b *Binder) joinedTables(t *syntax.Join, kind string, l, r *Relation, parts []*expr.Node) *Relation {
	out := b.joined(t, kind, l, r, parts)
	out.Op.(*Join).TTL = [2]int64{b.lifetime(b.selecting, t.Left), b.lifetime(b.selecting, t.Right)}
	return out
}

// merged combines each pair of USING columns into one column, which * lists first.
func (b *Binder) merged(t *syntax.Join, out *Relation, ls, rs, both *scope, shared []syntax.Name) (*Relation, *scope) {
	hidden := map[string]bool{}
	var columns []Column
	var values []*expr.Node
	for _, name := range shared {
		l, r := must(ls.Column([]syntax.Name{name})), must(rs.Column([]syntax.Name{name}))
		l, r = out.Find(l.Name).node(), out.Find(r.Name).node()
		if common, ok := b.commonType(name, l.Type, r.Type); ok && b.followsPostgres() {
			l, r = b.unify(name, l, common), b.unify(name, r, common)
		}
		v := l
		switch t.Kind {
		case "RIGHT":
			v = r
		case "FULL":
			v = b.call(name, "COALESCE", l, r)
		}
		columns = append(columns, Column{ID: b.id(name.Text), Name: name.Text, Type: v.Type})
		values = append(values, v)
		hidden[name.Text] = true
	}
	first := len(columns)
	for _, c := range out.Columns {
		if hidden[c.Name] {
			c.Name = "" // * shows it once
		}
		columns, values = append(columns, c), append(values, c.node())
	}
	if t.Kind == "FULL" && hidden["window_start"] {
		out = b.optimize(out) // finds a window join
	}
	r := b.withFullWindow(b.calc(out, nil, columns, values))
	for i := range both.tables {
		t := &both.tables[i]
		all := maps.Clone(hidden)
		maps.Copy(all, t.merged)
		t.merged = all
	}
	both.tables = append([]visible{{columns: columns[:first], natural: t.Natural && !b.postgres}}, both.tables...)
	return r, both
}

// joined joins two relations by the parts of a condition.
func (b *Binder) joined(at syntax.Node, kind string, l, r *Relation, parts []*expr.Node) *Relation {
	b.admit(l)
	if (l.Changes || r.Changes) && slices.ContainsFunc(parts, func(p *expr.Node) bool { return !p.Pure() }) {
		if !b.Options.Once {
			b.ClockFilters.InJoin = slices.ContainsFunc(parts, (*expr.Node).ReadsClock)
			fail(at, "use a subquery to compute the value as a column of one of the inputs", "a join of updating inputs cannot use a non-deterministic function in its condition, "+
				"such as CURRENT_TIMESTAMP or a function that awaits an endpoint")
		}
		l, r = b.settled(l, nil), b.settled(r, nil)
	}
	return (&Join{Kind: kind, Left: l, Right: r, Condition: b.all(at, parts)}).Relation()
}

// foreign reports whether a conjunct calls a UDF, which a join cannot evaluate.
func (b *Binder) foreign(n *expr.Node, l, r *Relation) (found bool) {
	n.Calls(func(*expr.Node) { found = true })
	if found { // unless it is a key, which is computed before the join
		key, _, _ := Equality(n, l, r, b.zone())
		found = key == nil
	}
	return found
}

// Equality returns the operands of a condition that equates a value of l with a value of r, cast to types
// whose keys are comparable. It returns nil for any other condition.
func Equality(n *expr.Node, l, r *Relation, zone string) (left, right *expr.Node, nullsMatch bool) {
	if n.Op != expr.OpCall || len(n.Args) != 2 || n.Name != "=" && n.Name != "IS NOT DISTINCT FROM" {
		return nil, nil, false
	}
	side := func(n *expr.Node) int {
		inLeft, other := reads(n, l)
		inRight, _ := reads(n, r)
		switch {
		case inLeft && !other:
			return 1
		case inRight && !inLeft:
			if _, beyond := reads(n, r); !beyond {
				return 2
			}
		}
		return 0
	}
	a, c := n.Args[0], n.Args[1]
	if side(a) == 2 && side(c) == 1 {
		a, c = c, a
	}
	if side(a) != 1 || side(c) != 2 || a.Type.Kind.Nested() {
		return nil, nil, false
	}
	if !keyAlike(a.Type, c.Type) {
		common, ok := sqltype.Common(a.Type, c.Type)
		if !ok {
			return nil, nil, false
		}
		var err error
		if a, err = expr.Cast(a, common.Or(a.Type.Nullable), zone); err != nil {
			return nil, nil, false
		}
		if c, err = expr.Cast(c, common.Or(c.Type.Nullable), zone); err != nil {
			return nil, nil, false
		}
	}
	return a, c, n.Name != "="
}

// KeyIsExact reports whether two values with equal keys always satisfy an equality. NaN has a key, but does not equal itself.
func KeyIsExact(equality, key *expr.Node) bool {
	return equality.Name != "=" || !key.Type.Kind.Approximate()
}

// keyAlike reports whether equal values of two types have equal keys.
func keyAlike(a, b sqltype.Type) bool {
	return a.Kind == b.Kind && a.Kind != sqltype.Char || a.Kind.Integer() && b.Kind.Integer() || a.Kind.Text() && b.Kind.Text() && a.Kind == b.Kind
}

// keyed computes key expressions as columns.
func (b *Binder) keyed(in *Relation, keys []*expr.Node) (*Relation, []string) {
	var names []string
	var more []Column
	var values []*expr.Node
	for _, k := range keys {
		if k.Op == expr.OpColumn && !slices.Contains(names, k.Name) {
			names = append(names, k.Name)
			continue
		}
		c := Column{ID: b.id("key"), Type: k.Type}
		names, more, values = append(names, c.ID), append(more, c), append(values, k)
	}
	return b.extend(in, more, values), names
}

func isOuter(name string) bool { return strings.HasPrefix(name, outerPrefix) }
