package scenario

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// then returns the stream after an operation that keeps all columns and their properties, and adds columns.
func (s stream) then(r model.Relation, added ...model.Type) stream {
	r.Inputs, r.Types = append([]*model.Relation{s.Relation}, r.Inputs...), slices.Concat(s.Types, added)
	s.Relation = &r
	return s
}

// retracting returns the stream after an operator that updates its results, and whose state has no bound.
func (s stream) retracting() stream {
	s.updating, s.time, s.window, s.ordered, s.expires = true, -1, nil, false, s.expires || !s.transient
	return s
}

func project(s stream, exprs []*model.Expr) stream {
	moved := func(columns ...int) (to []int) {
		for _, c := range columns {
			i := slices.IndexFunc(exprs, func(e *model.Expr) bool { return e.Op == model.OpColumn && e.Column == c })
			if to = append(to, i); i < 0 {
				return nil
			}
		}
		return to
	}
	r := &model.Relation{Op: model.Project, Inputs: []*model.Relation{s.Relation}, Exprs: exprs}
	for _, e := range exprs {
		r.Types = append(r.Types, e.Type)
	}
	s.Relation, s.key, s.window, s.time = r, moved(s.key...), moved(s.window...), append(moved(s.time), -1)[0]
	return s
}

func (s stream) only(columns []int) stream {
	var exprs []*model.Expr
	for _, c := range columns {
		exprs = append(exprs, s.column(c))
	}
	return project(s, exprs)
}

// narrow keeps up to n columns, and usually those that later operations depend on.
func (g *generator) narrow(s stream, n int) stream {
	columns := g.some(model.Sequence(len(s.Types)), n)
	if !g.oneIn(4) {
		columns = slices.Concat(columns, s.key, s.window, []int{max(s.time, 0)})
	}
	slices.Sort(columns)
	return g.measured(s.only(slices.Compact(columns)))
}

func (g *generator) filter(depth int) stream {
	s := g.stream(depth, nil)
	if g.oneIn(8) { // a row that fails is dropped, wherever the optimizer moves the condition
		return s.then(model.Relation{Op: model.Filter, Where: model.Apply(pick(g, "<", ">"), boolean, g.failing(s), model.Literal(integer, int64(3)))})
	}
	return s.then(model.Relation{Op: model.Filter, Where: g.predicate(s, 2)})
}

func (g *generator) projection(depth int) stream {
	s := g.stream(depth, nil)
	exprs := g.narrow(s, 5).Exprs
	for range 1 + g.IntN(3) {
		exprs = append(slices.Clone(exprs), g.anyExpr(s))
	}
	g.Shuffle(len(exprs), func(i, j int) { exprs[i], exprs[j] = exprs[j], exprs[i] })
	return project(s, exprs)
}

// groupKeys returns up to two columns, preferably with few values.
func (g *generator) groupKeys(s stream) []int {
	candidates := slices.DeleteFunc(columnsOf(s.Types, model.Type.Comparable), func(c int) bool {
		return c == s.time || slices.Contains(s.window, c) || isKey(s.sample, []int{c}) && !g.oneIn(5)
	})
	if g.oneIn(6) {
		return nil
	}
	return g.some(candidates, 2)
}

func (g *generator) aggregate(depth int) stream {
	s := g.withNumbers(g.stream(depth, nil))
	r := &model.Relation{Op: model.Aggregate, Inputs: []*model.Relation{s.Relation}, Keys: g.groupKeys(s)}
	for _, c := range r.Keys {
		r.Types = append(r.Types, s.Types[c])
	}
	out := s.retracting()
	out.Relation, out.key = r, model.Sequence(len(r.Keys))
	if len(r.Keys) > 0 && g.oneIn(8) {
		r.Kind, out.key = pick(g, "ROLLUP", "CUBE"), nil
	}
	if len(r.Keys) == 0 || r.Kind != "" {
		out.transient, out.expires = false, true
	} else if g.oneIn(8) {
		return out // DISTINCT
	}
	g.addCalls(r, s, s.ordered && r.Kind == "")
	return out
}

// totalOrder returns the stream with an order in which only equal rows are ties.
func (g *generator) totalOrder(s stream) (stream, []model.SortKey) {
	comparable, tieBreakers := columnsOf(s.Types, model.Type.Comparable), s.key
	if len(comparable) == 0 {
		return g.totalOrder(g.measured(g.source(0)))
	}
	if tieBreakers == nil {
		s = g.measured(s.only(g.some(comparable, 4)))
		comparable = model.Sequence(len(s.Types))
		tieBreakers = comparable
	}
	return s, g.sortKeys(slices.Concat(g.some(comparable, 1), tieBreakers))
}

func (g *generator) sortKeys(columns []int) (order []model.SortKey) {
	for i, c := range columns {
		if slices.Index(columns, c) == i {
			order = append(order, model.SortKey{Column: c, Descending: g.oneIn(2), NullsHigh: g.oneIn(4)})
		}
	}
	return order
}

func (g *generator) topN(depth int) stream {
	s, order := g.totalOrder(g.stream(depth, nil))
	return g.ranked(s, g.groupKeys(s), order).retracting()
}

func (g *generator) ranked(s stream, keys []int, order []model.SortKey) stream {
	r := model.Relation{Op: model.TopN, Kind: pick(g, "ROW_NUMBER", "ROW_NUMBER", "RANK", "DENSE_RANK"), Keys: keys, Order: order, Limit: pick(g, 1, 2, 3, 10)}
	if r.Bound = g.IntN(len(model.RankBounds)); r.Kind != "ROW_NUMBER" {
		r.Order = order[:1]
	}
	if g.oneIn(2) {
		return s.then(r, bigint)
	}
	return s.then(r)
}

func (g *generator) limit(depth int) stream { return g.sort(g.stream(depth, nil), pick(g, 1, 3, 20)) }

func (g *generator) sort(s stream, limit int) stream {
	s, order := g.totalOrder(s)
	return s.then(model.Relation{Op: model.Sort, Order: order, Limit: limit}).retracting()
}

func (g *generator) over(depth int) stream {
	s, order := g.totalOrder(g.stream(depth, nil))
	r := model.Relation{Op: model.Over, Kind: pick(g, "ROWS", "RANGE"), Keys: g.groupKeys(s), Order: order}
	if r.Kind == "ROWS" {
		r.Size = g.Int64N(3)
	} else {
		r.Order = order[:1]
	}
	return g.withWindowFunctions(s, r, true).retracting()
}

func (g *generator) set(depth int) stream {
	kind := pick(g, "UNION ALL", "UNION ALL", "UNION ALL", "UNION", "INTERSECT", "INTERSECT ALL", "EXCEPT", "EXCEPT ALL")
	return g.setOperation(kind, g.stream(depth, nil), g.stream(depth-g.IntN(2), nil))
}

func (g *generator) setOperation(kind string, left, right stream) stream {
	if kind != "UNION ALL" {
		columns := g.some(columnsOf(left.Types, model.Type.Comparable), 2)
		if len(columns) == 0 {
			return stream{}
		}
		left = left.only(columns)
	}
	var exprs []*model.Expr
	for i, t := range left.Types {
		if exprs = append(exprs, g.expr(right, t, 0)); i == left.time && right.time >= 0 && right.Types[right.time].Equal(t) {
			exprs[i] = right.column(right.time)
		}
	}
	right = project(right, exprs)
	out := combine(left, right).then(model.Relation{Op: model.Set, Kind: kind, Inputs: []*model.Relation{right.Relation}})
	if out.key, out.window = nil, nil; left.time != right.time || out.updating {
		out.time = -1
	}
	if kind != "UNION ALL" {
		return out.retracting()
	}
	return out
}

// combine returns left with the properties that both inputs of an operation determine.
func combine(left, right stream) stream {
	left.updating, left.expires, left.ordered = left.updating || right.updating, left.expires || right.expires, false
	left.transient = left.transient && right.transient
	return left
}

func (g *generator) unnest(depth int) stream {
	s := g.stream(depth, nil)
	arrays := columnsOf(s.Types, func(t model.Type) bool { return t.Is(model.Array) && !t.Opaque && !t.Fields[0].Is(model.Struct) })
	if len(arrays) == 0 {
		return stream{}
	}
	c := pick(g, arrays...)
	s.key = nil
	return s.then(model.Relation{Op: model.Unnest, Kind: pick(g, "INNER", "LEFT"), Keys: []int{c}}, s.Types[c].Fields[0])
}

func (g *generator) recursive(s stream) stream {
	s = project(s, []*model.Expr{g.expr(s, integer, 1)})
	return s.then(model.Relation{Op: model.Recursive})
}

// handoff splits the pipeline. A case has at most one such node.
func (g *generator) handoff(depth int) stream {
	if g.hasHandoff {
		return stream{}
	}
	g.hasHandoff = true
	s := g.stream(depth, nil)
	if !slices.ContainsFunc(s.Types, model.Type.Comparable) || !g.ev.Specified(s.Relation) {
		return stream{}
	}
	return s.then(model.Relation{Op: model.Handoff, Kind: pick(g, "topic", "view")}).retracting()
}

// roundTrip converts a stream to rows with operation codes, and back.
func (g *generator) roundTrip(depth int) stream {
	s, trip := g.stream(depth, nil), model.Relation{Op: model.RoundTrip}
	// If the planner cannot prove the key, it adds that of a top-N to the key of the upserts.
	hasOtherKey := s.Has(model.TopN) && (s.Has(model.AsOf) || s.Contains(readsClock) || s.Contains(func(r *model.Relation) bool {
		return r.Op == model.RoundTrip || r.Op == model.Scan && g.c.ProvenKey(r) == nil
	}))
	if s.updating && !hasOtherKey && len(s.key) == 1 && s.Types[s.key[0]].Is(model.Int, model.BigInt) {
		s = g.measured(s.only(slices.Concat(s.key, slices.Delete(model.Sequence(len(s.Types)), s.key[0], s.key[0]+1))))
		s, trip.Keys = s.then(model.Relation{Op: model.Filter, Where: g.predicate(s, 2)}), s.key
	}
	return s.then(trip).retracting()
}
