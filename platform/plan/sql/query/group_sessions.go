package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// bySession reports whether each group is exactly one session, with the same keys.
func (g *groups) bySession(r *Relation) bool {
	w, of := r.Window, r.Op.(*Sessions).Keys
	ends, others := 0, 0
	for _, k := range g.keys {
		switch id := k.column.ID; {
		case id == w.Start || id == w.End:
			ends++
		case id == w.Time:
		case !slices.Contains(of, id):
			return false
		default:
			others++
		}
	}
	return ends == 2 && others == len(of) && !g.aggregatesBounds(w)
}

// aggregatesBounds reports whether an aggregate reads the bounds of a session, which are unknown when a row arrives.
func (g *groups) aggregatesBounds(w *Window) (found bool) {
	isBound := func(id string) bool { return id == w.Start || id == w.End || id == w.Time }
	for i, c := range g.columns {
		if !isBound(c.ID) {
			g.values[i].Columns(func(id string) { found = found || isBound(id) })
		}
	}
	return found || slices.ContainsFunc(g.calls, func(c Call) bool {
		countsRows := c.Fn == "COUNT" && !c.Distinct // a bound is never NULL
		return isBound(c.Column) && !countsRows
	})
}

// ofSessions aggregates the rows of each session.
func (g *groups) ofSessions(s *Sessions) *Relation {
	w := g.in.Window
	inWindow := func(id string) bool { return id == w.Start || id == w.End || id == w.Time }
	op := &Sessions{Time: s.Time, Gap: s.Gap, Calls: g.calls, Ambiguous: w.Ambiguous}
	out := &Relation{Bounded: s.In.Bounded, Op: op, Window: w}
	var columns []Column
	var values []*expr.Node
	for i, c := range g.columns { // values that are computed per row cannot read the session
		if !inWindow(c.ID) {
			columns, values = append(columns, c), append(values, g.values[i])
		}
	}
	if !slices.ContainsFunc(columns, func(c Column) bool { return c.ID == s.Time }) {
		t := *s.In.Find(s.Time)
		t.Name = ""
		columns, values = append(columns, t), append(values, t.node())
	}
	for _, k := range g.keys {
		if k.column.Type.Kind.Nested() {
			fail(syntax.Span{}, "group by a field or element of the value instead", "session windows cannot be partitioned by a value of type %s", k.column.Type.Plain())
		}
		if !inWindow(k.column.ID) {
			op.Keys = append(op.Keys, k.column.ID)
			out.Columns = append(out.Columns, k.column)
		}
	}
	op.In = g.b.calc(s.In, nil, columns, values)
	out.Columns = append(out.Columns, g.results...)
	for _, id := range []string{w.Start, w.End, w.Time} {
		c := *g.in.Find(id)
		c.Name = ""
		out.Columns = append(out.Columns, c)
	}
	op.Emit = g.b.emitUpdates(out)
	return out
}

// withSessionLateness makes the sessions whose rows a window aggregation reads accept late rows for as long as the
// aggregation does. They emit no early results, because each new row would retract and repeat all rows of its session.
func (b *Binder) withSessionLateness(r *Relation) *Relation {
	if b.Options.Once || b.Options.Emit.Lateness == 0 {
		return r
	}
	switch op := r.Op.(type) {
	case *Sessions:
		sessions := *op
		sessions.Emit.Lateness = b.Options.Emit.Lateness
		out := r.With(&sessions)
		out.Changes = true
		return out
	case *Calc, *Unnest, *Shared:
		return r.WithInputs(b.withSessionLateness(op.Inputs()[0]))
	}
	return r
}
