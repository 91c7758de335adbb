package scenario

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// clone returns a deep copy.
func clone[T any](original T) (copied T) {
	data, err := json.Marshal(original)
	if err == nil {
		err = json.Unmarshal(data, &copied)
	}
	if err != nil {
		panic(err) // cases contain only types that JSON supports
	}
	return copied
}

// edit returns the queries after a change that a user might make. It never changes the upstream pipeline.
func (g *generator) edit(queries []Query) []Query {
	g.hasHandoff = true
	if g.isImpure { // a copy would have separate non-deterministic calls
		return queries
	}
	for range maxTries {
		edited := clone(queries)
		i := g.IntN(len(edited))
		switch q := &edited[i]; {
		case len(edited) < 4 && g.oneIn(4):
			i, edited = len(edited), append(edited, g.query(g.stream(2, hasNoHandoff)))
		case q.Output == View && !q.Relation.CanFail() && g.oneIn(3): // an unused expression does not fail
			s := g.measured(stream{Relation: q.Relation, time: -1})
			q.Relation = project(s, append(g.narrow(s, len(s.Types)).Exprs, g.expr(s, integer, 1))).Relation
		case !g.tweak(q.Relation):
			continue
		}
		if edited[i].Specified(g.ev) && len(g.ev.Rows(edited[i].Relation)) <= maxRows {
			return edited
		}
	}
	return queries
}

func hasNoHandoff(s stream) bool {
	return !s.Contains(func(r *model.Relation) bool { return r.Op == model.Handoff })
}

// tweak changes one detail of a query that does not affect its columns, and reports whether it found one.
func (g *generator) tweak(root *model.Relation) bool {
	var changes []func()
	var visit func(r *model.Relation, isRoot bool)
	visit = func(r *model.Relation, isRoot bool) {
		if r.Op == model.Handoff {
			return
		}
		if isRoot {
			changes = append(changes, g.variants(r)...)
		}
		if r.Op == model.Filter { // a stricter filter keeps keys unique
			changes = append(changes, func() { r.Where = and(r.Where, g.predicate(g.measured(stream{Relation: r.Inputs[0]}), 0)) })
		}
		// Below other operations, a change could break a key or an order on which the result depends.
		for _, in := range r.Inputs {
			visit(in, isRoot && (r.Op == model.Project || r.Op == model.Filter))
		}
	}
	if visit(root, true); len(changes) > 0 {
		pick(g, changes...)()
	}
	return len(changes) > 0
}

// variants returns the changes of a node's own parameters.
func (g *generator) variants(r *model.Relation) (changes []func()) {
	add := func(more ...func()) { changes = append(changes, more...) }
	input := func() stream { return g.measured(stream{Relation: r.Inputs[0]}) }
	opposite := map[string]string{"MIN": "MAX", "MAX": "MIN", "EXISTS": "NOT EXISTS", "NOT EXISTS": "EXISTS", "RANK": "DENSE_RANK", "ROLLUP": "CUBE", "UNION": "EXCEPT"}
	if other := opposite[r.Kind]; other != "" {
		add(func() { r.Kind = other })
	}
	switch r.Op {
	case model.TopN, model.Sort:
		add(func() { r.Order[0].Descending = !r.Order[0].Descending }, func() { r.Order[0].NullsHigh = !r.Order[0].NullsHigh }, func() { r.Limit++ })
	case model.Join:
		add(func() { r.Kind = g.joinKind() })
	case model.Unnest, model.AsOf:
		add(func() { r.Kind = pick(g, "INNER", "LEFT") })
	case model.Over:
		if r.Size > 0 {
			add(func() { r.Size *= 2 })
		}
	case model.Match:
		add(func() { r.Size += 20 * timeUnitMs }, func() { r.Pattern[0].Where = g.predicate(input(), 0) })
	case model.Aggregate:
		if window := r.Inputs[0]; window.Op == model.Window {
			add(func() { window.Size *= 3 })
		}
		for i := range r.Calls {
			if c := &r.Calls[i]; opposite[c.Function] != "" {
				add(func() { c.Function = opposite[c.Function] })
			} else if c.Distinct && c.Function != "LISTAGG" {
				add(func() { c.Distinct = false })
			} else if c.Function != model.StrictTotal {
				add(func() { c.Filter = g.predicate(input(), 0) })
			}
		}
	case model.Project:
		for i, e := range r.Exprs {
			add(func() { r.Exprs[i] = g.expr(input(), e.Type, 1) })
		}
	}
	return changes
}
