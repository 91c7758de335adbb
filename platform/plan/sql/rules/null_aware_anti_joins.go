package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// nullAwareAntiJoins gives NOT IN over nullable values a key. Its anti join has the condition
// (a = b) IS NOT FALSE, which would test every pair of rows. The rule splits it into an anti join on a = b
// and a second one that handles NULLs. The right input of the second join has at most two rows for each
// value of the other keys. IN within a larger expression tests (a = b) IS NULL, which is that second join.
func nullAwareAntiJoins(o *Optimizer, root *query.Relation) *query.Relation {
	return eachJoin(root, func(r *query.Relation, j query.Join) *query.Relation {
		if !j.LeftOnly() || !j.Regular() {
			return r
		}
		var keys []*expr.Node
		var test, comparison *expr.Node
		for _, c := range query.Conjuncts(j.Condition) {
			if (isCall(c, "IS NULL") || isCall(c, "IS NOT FALSE") && j.Kind == query.Anti) && isCall(c.Args[0], "=") && test == nil {
				test, comparison, c = c, c.Args[0], c.Args[0]
			} else {
				keys = append(keys, c)
			}
			if a, _, _ := query.Equality(c, j.Left, j.Right, o.Zone); a == nil || !query.Movable(c) {
				return r
			}
		}
		if comparison == nil {
			return r
		}
		nulls := j
		if test.Name == "IS NOT FALSE" {
			matches := j
			matches.Condition = query.And(append(slices.Clone(keys), comparison)...)
			nulls.Left = matches.Relation()
		}
		nulls.Right, nulls.Condition = o.nullSummary(&j, keys, comparison)
		return r.With(&nulls)
	})
}

// nullSummary returns the distinct combinations of the right keys and of whether the compared value is NULL,
// and the condition under which such a row makes the comparison unknown.
func (o *Optimizer) nullSummary(j *query.Join, keys []*expr.Node, comparison *expr.Node) (*query.Relation, *expr.Node) {
	var columns []query.Column
	var values, conditions []*expr.Node
	add := func(name string, v *expr.Node) *expr.Node {
		columns, values = append(columns, o.column(name, v.Type)), append(values, v)
		return reference(&columns[len(columns)-1])
	}
	for _, c := range keys {
		left, right, _ := query.Equality(c, j.Left, j.Right, o.Zone)
		conditions = append(conditions, predicate(c.Name, left, add("key", right)))
	}
	left, right, _ := query.Equality(comparison, j.Left, j.Right, o.Zone)
	conditions = append(conditions, predicate("OR", predicate("IS NULL", left), add("null", predicate("IS NULL", right))))
	in := query.Project(query.Extend(j.Right, columns, values), columns)
	summary := &query.Relation{Columns: columns, Changes: !o.Batch, Bounded: in.Bounded, Op: &query.Group{In: in, Keys: query.IDs(columns), TTL: j.TTL[1]}}
	return summary, query.And(conditions...)
}
