package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// extractJoinKeys turns the equalities between the inputs of each join into keys.
//
// A key is computed for every row of an input, including rows without a partner. An equality that can fail
// therefore becomes a key only if the join has no other key. Joins cannot call UDFs, so an inner join leaves
// such conditions to a filter above it, and other joins use them as keys.
func extractJoinKeys(o *Optimizer, root *query.Relation) *query.Relation {
	return eachJoin(root, func(r *query.Relation, j query.Join) *query.Relation {
		conditions := query.Conjuncts(j.Condition)
		hasSafeKey := slices.ContainsFunc(conditions, func(c *expr.Node) bool {
			left, _, _ := query.Equality(c, j.Left, j.Right, o.Zone)
			return left != nil && query.Movable(c)
		})
		var keys [2][]*expr.Node
		var rest, above []*expr.Node
		var inexact []int
		for _, c := range conditions {
			left, right, nullsMatch := query.Equality(c, j.Left, j.Right, o.Zone)
			if left == nil || hasSafeKey && !query.Movable(c) && (j.Kind == query.Inner || !callsUDF(c)) {
				rest = append(rest, c)
				continue
			}
			if nullsMatch {
				j.NullsMatch = append(j.NullsMatch, len(keys[0]))
			}
			keys[0], keys[1] = append(keys[0], guarded(left, rest, j.Left)), append(keys[1], guarded(right, rest, j.Right))
			if !query.KeyIsExact(c, left) {
				inexact = append(inexact, len(keys[0])-1)
			}
		}
		if j.Kind == query.Inner {
			rest, above = split(rest, func(c *expr.Node) bool { return !callsUDF(c) })
		}
		j.Left, j.Keys[0] = o.keyColumns(j.Left, keys[0])
		j.Right, j.Keys[1] = o.keyColumns(j.Right, keys[1])
		for _, i := range inexact {
			rest = append(rest, predicate("=", reference(j.Left.Find(j.Keys[0][i])), reference(j.Right.Find(j.Keys[1][i]))))
		}
		j.Condition = query.And(rest...)
		if len(above) == 0 && len(j.Left.Columns)+len(j.Right.Columns) == len(r.Columns) && !j.LeftOnly() {
			return r.With(&j)
		}
		return query.Project(query.Filter(j.Relation(), above...), r.Columns)
	})
}

// guarded makes a key that can fail NULL for the rows that earlier conditions on its input exclude.
func guarded(key *expr.Node, earlier []*expr.Node, in *query.Relation) *expr.Node {
	guards := slices.DeleteFunc(slices.Clone(earlier), func(c *expr.Node) bool { return !c.Pure() || !readsOnly(c, columnOf(in)) })
	if len(guards) == 0 || !query.CanFail(key) {
		return key
	}
	return &expr.Node{Op: expr.OpCall, Name: "CASE", Type: key.Type.Null(), Args: []*expr.Node{query.And(guards...), key, expr.NullOf(key.Type)}}
}

// keyColumns returns a relation that has a separate column for each key, and the IDs of these columns.
func (o *Optimizer) keyColumns(in *query.Relation, keys []*expr.Node) (*query.Relation, []string) {
	var ids []string
	var columns []query.Column
	var values []*expr.Node
	for _, k := range keys {
		if k.Op == expr.OpColumn && !slices.Contains(ids, k.Name) {
			ids = append(ids, k.Name)
			continue
		}
		c := o.column("key", k.Type)
		ids, columns, values = append(ids, c.ID), append(columns, c), append(values, k)
	}
	return query.Extend(in, columns, values), ids
}
