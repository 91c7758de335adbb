package scenario

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// pair is the inputs of a join, as one stream with the columns of both.
type pair struct {
	stream
	left, right stream
}

func (g *generator) pair(left, right stream) pair {
	p := pair{stream: stream{Relation: &model.Relation{Types: slices.Concat(left.Types, right.Types)}}, left: left, right: right}
	if len(left.sample) > 0 && len(right.sample) > 0 {
		p.sample = []model.Row{slices.Concat(pick(g, left.sample...), pick(g, right.sample...))}
	}
	return p
}

// isTooLarge reports whether the model's nested loops would take too long, or the changelog would not fit in memory.
func (p pair) isTooLarge() bool {
	limit := maxRows * maxRows
	if p.left.multipliesChanges() || p.right.multipliesChanges() {
		limit /= 16 // the changelog has cubic size
	}
	return len(p.left.sample)*len(p.right.sample) > limit
}

// multipliesChanges reports whether one input record can update many rows of the stream.
func (s stream) multipliesChanges() (joined bool) {
	s.Walk(func(r *model.Relation) { joined = joined || r.Op == model.Join || r.Op == model.Subquery })
	return joined && s.updating
}

func (p pair) rightColumn(i int) *model.Expr { return p.column(len(p.left.Types) + i) }

// keyColumns returns a column of each input that can be compared, or nil.
func (g *generator) keyColumns(p pair) []int {
	for range maxTries {
		l, r := g.IntN(len(p.left.Types)), g.IntN(len(p.right.Types))
		if comparableWith(p.left.Types[l], p.right.Types[r]) && l != p.left.time {
			return []int{l, r}
		}
	}
	return nil
}

// condition usually returns an equality, and sometimes a further predicate. It can be nil.
func (g *generator) condition(p pair) (e *model.Expr) {
	for n := pick(g, 0, 1, 1, 1, 1, 1, 2); n > 0; n-- {
		if key := g.keyColumns(p); key != nil {
			e = and(e, model.Apply(pick(g, "=", "=", "=", "same"), boolean, p.column(key[0]), p.rightColumn(key[1])))
		}
	}
	if g.oneIn(3) {
		e = and(e, g.predicate(p.stream, 1))
	}
	return e
}

// failingCondition sometimes adds a comparison that fails for some pairs of rows, which then do not match.
func (g *generator) failingCondition(p pair, where *model.Expr) *model.Expr {
	left, right := columnsOf(p.left.Types, integer.Equal), columnsOf(p.right.Types, integer.Equal)
	if len(left) == 0 || len(right) == 0 || !g.oneIn(6) {
		return where
	}
	difference := model.Apply("-", integer, p.column(pick(g, left...)), p.rightColumn(pick(g, right...)))
	return and(where, g.comparesQuotient(difference))
}

// comparesQuotient returns a condition that fails if the divisor is zero.
func (g *generator) comparesQuotient(divisor *model.Expr) *model.Expr {
	quotient := model.Apply("/", integer, model.Literal(integer, int64(12)), divisor)
	return model.Apply(pick(g, "<", "<>"), boolean, quotient, model.Literal(integer, int64(6)))
}

func (p pair) joined(kind string, where *model.Expr) stream {
	if where == nil {
		where = model.Literal(boolean, true)
	}
	out := combine(p.left, p.right).then(model.Relation{Op: model.Join, Kind: kind, Inputs: []*model.Relation{p.right.Relation}, Where: where}, p.right.Types...)
	if out.key == nil || p.right.key == nil || kind == "FULL" {
		out.key = nil
		return out
	}
	for _, c := range p.right.key {
		out.key = append(slices.Clone(out.key), len(p.left.Types)+c)
	}
	return out
}

func (g *generator) joinKind() string {
	return pick(g, "INNER", "INNER", "LEFT", "LEFT", "RIGHT", "FULL")
}

func (g *generator) join(depth int) stream {
	p := g.pair(g.stream(depth, nil), g.stream(depth-g.IntN(2), nil))
	if p.isTooLarge() {
		return stream{}
	}
	return p.joined(g.joinKind(), g.failingCondition(p, g.condition(p))).retracting()
}

func (g *generator) exists(depth int) stream {
	p := g.pair(g.stream(depth, nil), g.stream(depth-g.IntN(2), nil))
	if p.isTooLarge() {
		return stream{}
	}
	r := model.Relation{Op: model.Exists, Kind: pick(g, "EXISTS", "NOT EXISTS"), Inputs: []*model.Relation{p.right.Relation}, Where: g.condition(p)}
	if key := g.keyColumns(p); key != nil && g.oneIn(2) {
		if r.Kind, r.Keys = pick(g, "IN", "NOT IN"), key; g.oneIn(2) {
			r.Where = nil
		}
	}
	return combine(p.left, p.right).then(r).retracting()
}

// singleValue returns a scalar subquery that reads a row of the bounded table.
func (g *generator) singleValue(depth int) stream {
	p := g.pair(g.stream(depth, nil), g.measured(g.scan(len(g.c.Tables)-1)))
	if g.c.Tables[p.right.Table].Form != model.Static {
		return stream{}
	}
	where := model.Apply("=", boolean, g.expr(p.left, bigint, 0), p.rightColumn(model.ID))
	r := model.Relation{Op: model.Subquery, Inputs: []*model.Relation{p.right.Relation}, Where: where, Calls: []model.Call{{Function: model.SingleValue, Column: model.Group}}}
	return combine(p.left, p.right).then(r, integer).retracting()
}

func (g *generator) subquery(depth int) stream {
	p := g.pair(g.stream(depth, nil), g.stream(depth-1, nil))
	if p.isTooLarge() {
		return stream{}
	}
	c, t := g.aggregateCall(p.right, false, false)
	out := combine(p.left, p.right).then(model.Relation{Op: model.Subquery, Inputs: []*model.Relation{p.right.Relation}, Where: g.condition(p), Calls: []model.Call{c}}, t)
	out.transient = false
	return out.retracting()
}

func (g *generator) intervalJoin(depth int) stream {
	p := g.pair(g.stream(depth, isTimed), g.stream(depth-1, isTimed))
	l, r := p.column(p.left.time), p.rightColumn(p.right.time)
	if !l.Type.Equal(r.Type) || p.isTooLarge() {
		return stream{}
	}
	shifted := func(e *model.Expr, least int64) *model.Expr {
		return model.Apply("plus seconds", e.Type, e, model.Literal(bigint, least+g.Int64N(3)))
	}
	seconds := model.Literal(bigint, 1+g.Int64N(3))
	upper := pick(g, model.Apply(pick(g, "<", "<="), boolean, r, shifted(l, 1)),
		model.Apply(">", boolean, l, model.Apply("minus seconds", r.Type, r, seconds)),
		model.Apply("<=", boolean, model.Apply("seconds between", integer, l, r), seconds))
	if g.oneIn(5) {
		yes, no := model.Literal(integer, int64(1)), model.Literal(integer, int64(0))
		upper = model.Apply("=", boolean, model.Apply("case", integer, upper, yes, no), yes)
	}
	where, right := and(and(g.condition(p), model.Apply(pick(g, "<", "<="), boolean, l, shifted(r, 0))), upper), []*model.Relation{p.right.Relation}
	switch n := g.IntN(8); {
	case n < 2:
		return combine(p.left, p.right).then(model.Relation{Op: model.Exists, Kind: pick(g, "EXISTS", "NOT EXISTS"), Inputs: right, Where: where})
	case (n == 2 || n < 6 && g.c.Options.Quiet) && g.c.Options.Mode == Streaming:
		return g.timedSubquery(p, where)
	}
	out := p.joined(g.joinKind(), g.failingCondition(p, where))
	if out.window = nil; out.Kind == "RIGHT" || out.Kind == "FULL" {
		out.time = -1
	}
	return out
}

// timedSubquery returns a scalar subquery whose condition lets the watermark complete its results.
func (g *generator) timedSubquery(p pair, where *model.Expr) stream {
	call := model.Call{Function: "COUNT", Column: -1}
	if numbers := columnsOf(p.right.Types, bigint.Equal); len(numbers) > 0 && g.oneIn(2) {
		call = model.Call{Function: pick(g, "MAX", "SUM"), Column: pick(g, numbers...)}
	}
	return combine(p.left, p.right).then(model.Relation{Op: model.Subquery, Inputs: []*model.Relation{p.right.Relation}, Where: where, Calls: []model.Call{call}}, bigint)
}

func (g *generator) windowJoin(depth int) stream {
	window := g.windowSpec(false)
	p := g.pair(windowed(g.stream(depth, isTimed), window), windowed(g.stream(depth-1, isTimed), window))
	p = g.pair(g.measured(p.left), g.measured(p.right))
	if p.isTooLarge() {
		return stream{}
	}
	where := g.condition(p)
	for i := range 2 {
		where = and(where, model.Apply("=", boolean, p.column(p.left.window[i]), p.rightColumn(p.right.window[i])))
	}
	if !g.c.Options.Quiet && g.oneIn(5) { // the subquery can become a window aggregation, which buffers rows
		return g.timedSubquery(p, where).retracting()
	}
	out := p.joined(g.joinKind(), where)
	if out.Kind == "RIGHT" || out.Kind == "FULL" {
		out.time, out.window = -1, nil
	}
	return out
}

// versionedTable is the right input of temporal joins.
const versionedTable = 3

func (g *generator) temporalJoin(depth int) stream {
	s := g.stream(depth, isTimed)
	if !s.Types[s.time].Equal(g.c.Tables[versionedTable].Types[model.EventTime]) {
		return stream{}
	}
	time := s.time
	if keys := g.groupKeys(s); g.oneIn(3) && s.hasUniqueTimes(keys) { // a changelog with a time attribute
		s.key = append([]int{}, keys...)
		latest := model.Relation{Op: model.TopN, Kind: "ROW_NUMBER", Keys: keys, Order: []model.SortKey{{Column: time, Descending: true}}, Limit: 1}
		s = g.measured(s.then(latest).retracting())
	}
	return g.asOf(s, versionedTable, time)
}

func (g *generator) lookupJoin(depth int) stream {
	return g.asOf(g.stream(depth, func(stream) bool { return true }), len(g.c.Tables)-1, -1)
}

func (g *generator) asOf(s stream, table, time int) stream {
	p := g.pair(s, g.measured(g.scan(table)))
	keys := columnsOf(s.Types, func(t model.Type) bool { return t.Bits() > 0 })
	if len(keys) == 0 {
		return stream{}
	}
	where := model.Apply("=", boolean, p.column(pick(g, keys...)), p.rightColumn(model.ID))
	if g.oneIn(3) {
		where = and(where, g.predicate(p.stream, 1))
	}
	if s.ordered = false; s.updating {
		s = s.retracting()
	}
	return s.then(model.Relation{Op: model.AsOf, Kind: pick(g, "INNER", "LEFT"), Table: table, Time: time, Where: g.failingCondition(p, where)}, p.right.Types...)
}
