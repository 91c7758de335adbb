package scenario

import (
	"encoding/json"
	"slices"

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

func hasNoHandoff(s stream) (none bool) {
	none = true
	s.Walk(func(r *model.Relation) { none = none && r.Op != model.Handoff })
	return none
}

// tweak changes one detail of a query that does not affect its columns, and reports whether it found one.
func (g *generator) tweak(root *model.Relation) bool {
	var changes []func()
	var visit func(r *model.Relation, isRoot bool)
	visit = func(r *model.Relation, isRoot bool) {
		switch r.Op {
		case model.Handoff:
			return
		case model.Filter: // a stricter filter keeps keys unique
			changes = append(changes, func() { r.Where = and(r.Where, g.predicate(g.measured(stream{Relation: r.Inputs[0]}), 0)) })
		case model.TopN, model.Sort:
			if isRoot {
				changes = append(changes, func() { r.Order[0].Descending = !r.Order[0].Descending }, func() { r.Limit++ })
			}
		case model.Aggregate:
			for i := range r.Calls {
				if c := &r.Calls[i]; isRoot && slices.Contains([]string{"MIN", "MAX"}, c.Function) {
					changes = append(changes, func() { c.Function = map[string]string{"MIN": "MAX", "MAX": "MIN"}[c.Function] })
				} else if isRoot {
					changes = append(changes, func() { c.Filter = g.predicate(g.measured(stream{Relation: r.Inputs[0]}), 0) })
				}
			}
		case model.Join:
			if isRoot {
				changes = append(changes, func() { r.Kind = g.joinKind() })
			}
		case model.Project:
			for i, e := range r.Exprs {
				if isRoot {
					changes = append(changes, func() { r.Exprs[i] = g.expr(g.measured(stream{Relation: r.Inputs[0]}), e.Type, 1) })
				}
			}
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
