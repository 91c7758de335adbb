package query

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/expr"
)

// RejectBeforeLatest moves the computed values below the selection of LatestBeforeMarks, so that a rejected row does
// not replace the earlier row of its key. A value is not moved if it is non-deterministic or depends on a mark.
func RejectBeforeLatest(r *Relation) *Relation {
	op, ok := r.Op.(*Calc)
	if !ok || op.Where != nil {
		return r
	}
	out, c := *r, *op
	c.In, c.Values, out.Op = RejectBeforeLatest(op.In), slices.Clone(op.Values), &c
	for i, value := range op.Values {
		if value.Op != expr.OpCall || native.PreservedColumn(value) != "" { // a key must remain recognizable
			continue
		}
		column := Column{ID: "\x00early" + r.Columns[i].ID, Type: value.Type}
		if in := computeBeforeLatest(c.In, column, value); in != nil {
			c.In, c.Values[i] = in, column.node()
		}
	}
	if c.In == op.In {
		return r
	}
	return &out
}

// computeBeforeLatest returns r with a further column that is computed below the selection, or nil.
func computeBeforeLatest(r *Relation, column Column, value *expr.Node) *Relation {
	out := *r
	switch op := r.Op.(type) {
	case *Calc:
		values, c, movable := map[string]*expr.Node{}, *op, op.Where == nil
		for i, from := range r.Columns {
			values[from.ID] = op.Values[i]
		}
		if value.Columns(func(id string) { movable = movable && values[id].Op != expr.OpCall }); !movable {
			return nil
		}
		if c.In = computeBeforeLatest(op.In, column, Substitute(value, values)); c.In == nil {
			return nil
		}
		c.Values = append(slices.Clip(op.Values), column.node())
		out.Columns, out.Op = append(slices.Clip(r.Columns), column), &c
	case *TemporalFilter:
		rank, movable := op.In.Op.(*Rank)
		value.Columns(func(id string) { movable = movable && op.In.Find(id) != nil })
		if !movable || !rank.Lasting || !value.Pure() {
			return nil
		}
		latest := *op.In.WithInputs(Extend(rank.In, []Column{column}, []*expr.Node{value}))
		latest.Columns = append(slices.Clip(op.In.Columns), column)
		out = *r.WithInputs(&latest)
		out.Columns = slices.Insert(slices.Clone(r.Columns), len(op.In.Columns), column)
	default:
		return nil
	}
	return &out
}
