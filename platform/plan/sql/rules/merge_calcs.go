package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// CalcMerger merges calculations. It contains the result for each relation, because lowering asks for every link of a chain.
type CalcMerger map[*query.Relation]*query.Relation

// Merge merges the chain of calculations at the root of a plan, unless that would compute a value twice.
// Lowering calls it for each operator, because lowering adds calculations of its own.
func (m CalcMerger) Merge(r *query.Relation) *query.Relation {
	outer, ok := r.Op.(*query.Calc)
	if !ok {
		return r
	}
	if m[r] == nil {
		m[r] = mergeCalc(r, outer, m.Merge(outer.In))
	}
	return m[r]
}

// mergeCalc returns the calculation r over the input in.
func mergeCalc(r *query.Relation, outer *query.Calc, in *query.Relation) *query.Relation {
	inner, ok := in.Op.(*query.Calc)
	if !ok || !computesOnce(outer, in, inner) {
		if in == outer.In {
			return r
		}
		out, c := *r, *outer
		c.In, out.Op = in, &c
		return &out
	}
	values := map[string]*expr.Node{}
	for i, col := range in.Columns {
		values[col.ID] = inner.Values[i]
	}
	c := &query.Calc{In: inner.In, Where: query.And(inner.Where, query.Substitute(outer.Where, values))}
	for _, v := range outer.Values {
		c.Values = append(c.Values, query.Substitute(v, values))
	}
	c.RowKey = slices.Clone(inner.RowKey)
	for _, id := range outer.RowKey {
		values[id].Columns(func(name string) { c.RowKey = append(c.RowKey, name) })
	}
	out := *r
	out.Op = c
	return &out
}

// computesOnce reports whether outer reads each value that inner computes at most once.
func computesOnce(outer *query.Calc, in *query.Relation, inner *query.Calc) bool {
	uses := map[string]int{}
	count := func(name string) { uses[name]++ }
	for _, v := range outer.Values {
		v.Columns(count)
	}
	if outer.Where != nil {
		outer.Where.Columns(count)
	}
	for i, col := range in.Columns {
		if inner.Values[i].Op == expr.OpCall && uses[col.ID] > 1 {
			return false
		}
	}
	return true
}
