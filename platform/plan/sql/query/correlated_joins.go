package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// preservedSide returns the input whose rows a left, right, semi or anti join filters or extends: 0 is left and 1 is right.
func preservedSide(kind string) int {
	if kind == Right {
		return 1
	}
	return 0
}

// pullJoin takes the correlated conditions out of a join and its inputs.
func (b *Binder) pullJoin(at syntax.Node, r *Relation, op *Join) (*Relation, []*expr.Node) {
	own := *op
	var found [2][]*expr.Node
	own.Left, found[0] = b.pull(at, op.Left)
	own.Right, found[1] = b.pull(at, op.Right)
	var correlated, rest []*expr.Node
	for _, c := range Conjuncts(op.Condition) {
		if Correlated(c) {
			correlated = append(correlated, c)
		} else {
			rest = append(rest, c)
		}
	}
	conditions := slices.Concat(found[0], found[1], correlated)
	if len(conditions) == 0 {
		return r, nil
	}
	own.Condition = b.all(at, rest)
	const hint, inFullJoin = "rewrite the subquery as a join", "a correlated subquery cannot reference the outer query within a FULL JOIN"
	preserved := preservedSide(op.Kind)
	switch movable := op.Kind == Inner || len(found[preserved]) == len(conditions); {
	case op.Kind == Full:
		fail(at, hint, inFullJoin)
	case movable:
	case !op.Regular():
		fail(at, hint, "a correlated subquery cannot reference the outer query inside a time-bounded outer, semi or anti join")
	default:
		inputs := own.Inputs()
		inputs[1-preserved], found[1-preserved] = b.withNewIDs(inputs[1-preserved], op.Inputs()[1-preserved], found[1-preserved])
		return b.joinPerOuterRow(at, r, own.withInputs(inputs).(*Join), found[preserved], slices.Concat(found[1-preserved], correlated))
	}
	out := *r
	out.Op, out.Columns, out.Changes = &own, slices.Clone(r.Columns), r.Changes || own.Left.Changes || own.Right.Changes
	need(conditions, func(id string) {
		for _, side := range own.Inputs() {
			if c := side.Find(id); c != nil && out.Find(id) == nil {
				hidden := *c
				hidden.Name = ""
				out.Columns = append(out.Columns, hidden)
			}
		}
	})
	return &out, conditions
}

// joinPerOuterRow decorrelates a left, right, semi or anti join whose matches depend on the outer query. It repeats the
// preserved input, which filters selects from, for each distinct combination of the outer values.
func (b *Binder) joinPerOuterRow(at syntax.Node, r *Relation, op *Join, filters, matching []*expr.Node) (*Relation, []*expr.Node) {
	each, inputs, side := b.each(at, slices.Concat(filters, matching)), op.Inputs(), preservedSide(op.Kind)
	inputs[side] = b.joined(at, Inner, each.rows, inputs[side], each.of(filters))
	joined := b.joined(at, op.Kind, inputs[0], inputs[1], append(Conjuncts(op.Condition), each.of(matching)...))
	joined.Op.(*Join).TTL = op.TTL
	columns := slices.Concat(r.Columns, each.rows.Columns)
	values := make([]*expr.Node, len(columns))
	for i := range columns {
		values[i] = columns[i].node()
	}
	return b.calc(joined, nil, columns, values), each.same
}

// withNewIDs renames the columns that decorrelation has added to a relation, also in the conditions that read them. A nested
// subquery can contain a copy of the query that it is joined to, with the same IDs.
func (b *Binder) withNewIDs(r, original *Relation, conditions []*expr.Node) (*Relation, []*expr.Node) {
	columns, ids := slices.Clone(r.Columns), map[string]string{}
	values := make([]*expr.Node, len(columns))
	for i := range columns {
		c := &columns[i]
		if values[i] = c.node(); original.Find(c.ID) == nil {
			ids[c.ID] = b.id(c.ID)
			c.ID = ids[c.ID]
		}
	}
	return b.calc(r, nil, columns, values), renameAll(conditions, ids)
}
