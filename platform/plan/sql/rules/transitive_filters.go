package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// transitiveFilters copies filters across the equalities of joins: a.id = b.id AND a.id < 10 implies
// b.id < 10.
func transitiveFilters(o *Optimizer, root *query.Relation) *query.Relation {
	return o.addImpliedFilters(root, func(j *query.Join, side int) (implied []*expr.Node) {
		for _, pair := range equalColumns(j) {
			implied = append(implied, filtersOfPartner(j, pair, side)...)
		}
		return implied
	})
}

// filtersOfPartner returns the filters of one column of an equality, applied to the column on the given side.
func filtersOfPartner(j *query.Join, pair [2]*expr.Node, side int) []*expr.Node {
	own, partner := pair[side], pair[1-side]
	if !interchangeable(pair) {
		return nil
	}
	return replaceColumn(knownFilters(j.Inputs()[1-side], partner.Name), partner.Name, own)
}

// interchangeable reports whether equal values of two columns are identical.
func interchangeable(pair [2]*expr.Node) bool {
	return pair[0].Type.Same(pair[1].Type) && !pair[0].Type.Kind.Approximate() && !pair[0].Type.Kind.Nested()
}

// knownFilters returns conditions on one column that are true for all rows of a relation.
func knownFilters(r *query.Relation, id string) (known []*expr.Node) {
	switch op := r.Op.(type) {
	case *query.Calc:
		from := definitions(r, op)[id]
		if from.Op != expr.OpColumn {
			return nil
		}
		for _, c := range query.Conjuncts(op.Where) {
			if c.Op == expr.OpCall && query.Movable(c) && readsOnly(c, func(other string) bool { return other == from.Name }) {
				known = append(known, c)
			}
		}
		return replaceColumn(append(known, knownFilters(op.In, from.Name)...), from.Name, reference(r.Find(id)))
	case *query.Group:
		if slices.Contains(op.Keys, id) {
			return knownFilters(op.In, id)
		}
	case *query.Join:
		side := 0
		if op.Left.Find(id) == nil {
			side = 1
		}
		if op.Preserves(1 - side) {
			return nil
		}
		known = knownFilters(op.Inputs()[side], id)
		for _, pair := range equalColumns(op) {
			if pair[side].Name == id && !op.Preserves(side) {
				known = append(known, filtersOfPartner(op, pair, side)...)
			}
		}
	}
	return distinct(known)
}

func replaceColumn(conditions []*expr.Node, id string, by *expr.Node) []*expr.Node {
	out := make([]*expr.Node, len(conditions))
	for i, c := range conditions {
		out[i] = query.Substitute(c, map[string]*expr.Node{id: by})
	}
	return out
}
