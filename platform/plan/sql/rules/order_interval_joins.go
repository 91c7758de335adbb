package rules

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// orderIntervalJoins reorders inner joins if another order has more interval joins or window joins. A regular join does not
// preserve time attributes or windows, so it would prevent every such join after it.
func orderIntervalJoins(o *Optimizer, root *query.Relation) *query.Relation {
	if o.Batch || !root.Contains(hasTime) {
		return root
	}
	return traverse(root, func(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation {
		if g := newJoinGraph(r); g != nil && len(g.inputs) > 2 {
			r = g.withMoreIntervalJoins(o, r)
		}
		return mapInputs(r, visit)
	})
}

// hasTime reports whether a relation has a time attribute or a window.
func hasTime(r *query.Relation) bool {
	return r.Window != nil || slices.ContainsFunc(r.Columns, func(c query.Column) bool { return c.Time || c.Now })
}

// withMoreIntervalJoins returns the joins of the graph in an order that has fewer regular joins than r, or else r.
func (g *joinGraph) withMoreIntervalJoins(o *Optimizer, r *query.Relation) *query.Relation {
	o.Meter.Step(len(g.inputs) * (len(r.Columns) + len(g.conditions)))
	definitions := map[string]*expr.Node{}
	for _, in := range g.inputs {
		maps.Copy(definitions, shiftedTimeColumns(in.relation))
	}
	reordered, crossJoins := g.rebuild(r, func(a, b *joinTree) float64 {
		if g.boundsTimes(a.inputs, b.inputs, definitions) || g.equatesWindows(a.inputs, b.inputs) {
			return 0
		}
		return 1
	})
	if reordered = intervalJoins(o, windowJoins(o, reordered)); crossJoins <= g.crossJoins && regularJoins(reordered) < regularJoins(r) {
		return reordered
	}
	return r
}

// boundsTimes reports whether conditions bound a time of a minus a time of b in both directions.
// definitions contains the shifted time columns of the inputs.
func (g *joinGraph) boundsTimes(a, b inputSet, definitions map[string]*expr.Node) bool {
	var below, above bool
	for i := range g.conditions {
		c := &g.conditions[i]
		if c.link(a, b) == unlinked {
			continue
		}
		if bound, ok := timeBoundOf(query.Substitute(c.node, definitions)); ok {
			if !a.contains(1 << g.owner[bound.minuend]) {
				bound = bound.reversed()
			}
			below, above = below || bound.from != -unbounded, above || bound.to != unbounded
		}
	}
	return below && above
}

// regularJoins counts the regular joins among the joins, projections and filters at the root of a relation.
func regularJoins(r *query.Relation) (n int) {
	switch op := r.Op.(type) {
	case *query.Calc, *query.TemporalFilter:
		return regularJoins(op.Inputs()[0])
	case *query.Join:
		if n = regularJoins(op.Left) + regularJoins(op.Right); op.Regular() {
			n++
		}
	}
	return n
}
