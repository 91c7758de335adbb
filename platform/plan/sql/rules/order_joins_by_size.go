package rules

import (
	"cmp"
	"math"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
)

// orderJoinsBySize orders the inner joins of a batch query so that intermediate results are small. The
// smaller input of each join goes on the right, where the hash table is built.
func orderJoinsBySize(o *Optimizer, root *query.Relation) *query.Relation {
	if !o.Batch || o.Rows == nil {
		return root
	}
	e := newEstimator(o)
	return traverse(root, func(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation {
		if out := e.orderJoins(r, visit); out != nil {
			return out
		}
		return e.pushSemiJoin(mapInputs(r, visit))
	})
}

// orderJoins orders the inner joins at the root of a relation, after it has applied visit to their inputs. It returns nil if
// they cannot be reordered.
func (e *estimator) orderJoins(r *query.Relation, visit func(*query.Relation) *query.Relation) *query.Relation {
	g := newJoinGraph(r)
	if g == nil {
		return nil
	}
	for i := range g.inputs {
		in := &g.inputs[i]
		in.relation = visit(in.relation)
		in.rows = e.rows(in.relation)
	}
	rows, sizes := 0.0, newJoinSizes(e, g)
	out, _ := g.rebuild(r, func(a, b *joinTree) float64 {
		rows = sizes.of(a, b)
		return rows
	})
	e.sizes[out] = rows // the last estimate is that of the last join
	return out
}

// pushSemiJoin moves a semi join below inner joins if it reads only one of their inputs, and that input is smaller than their
// result. It returns other relations unchanged.
func (e *estimator) pushSemiJoin(r *query.Relation) *query.Relation {
	j, ok := r.Op.(*query.Join)
	if !ok || j.Kind != query.Semi || !j.Regular() || j.Condition == nil || !query.Movable(j.Condition) || !containsJoins(j.Left) {
		return r
	}
	if moved := e.withSemiJoin(*j, e.rows(j.Left), false); moved != nil {
		out := r.With(moved.Op)
		e.sizes[out] = e.rows(r)
		return out
	}
	return r
}

// withSemiJoin returns the left input of a semi join with the join applied to an input of fewer than limit rows, or nil. It
// orders the inner joins again, unless the caller does.
func (e *estimator) withSemiJoin(semi query.Join, limit float64, callerOrders bool) *query.Relation {
	r := semi.Left
	if !readsOnly(semi.Condition, func(id string) bool { return r.Find(id) != nil || semi.Right.Find(id) != nil }) ||
		slices.ContainsFunc(r.Columns, func(c query.Column) bool { return semi.Right.Find(c.ID) != nil }) {
		return nil
	}
	if !containsJoins(r) {
		if e.rows(r) >= limit {
			return nil
		}
		return semi.Relation()
	}
	if c, ok := r.Op.(*query.Calc); ok {
		semi.Condition = query.Substitute(semi.Condition, definitions(r, c))
	}
	inputs := slices.Clone(r.Op.Inputs())
	for i := range inputs {
		semi.Left = inputs[i]
		moved := e.withSemiJoin(semi, limit, callerOrders || reorderable(r))
		if moved == nil {
			continue
		}
		inputs[i] = moved
		if r = r.WithInputs(inputs...); callerOrders {
			return r
		}
		return cmp.Or(e.orderJoins(r, func(in *query.Relation) *query.Relation { return in }), r)
	}
	return nil
}

// joinSizes estimates the results of joins within a graph. Without statistics on values, it assumes foreign
// keys: columns that are transitively equal have as many distinct values as the smallest of their tables
// has rows.
type joinSizes struct {
	conditions []joinCondition
	keys       []keySize // by condition
}

type keySize struct {
	distinct float64 // the distinct values of the key
	table    float64 // the rows of the smaller of its two tables
}

func newJoinSizes(e *estimator, g *joinGraph) *joinSizes {
	s := &joinSizes{conditions: g.conditions, keys: make([]keySize, len(g.conditions))}
	columns := make([][]string, len(g.conditions))
	distinct := map[string]float64{}
	for i, c := range g.conditions {
		if c.operands[0] == 0 || c.operands[1] == 0 {
			continue
		}
		s.keys[i].table = math.Inf(1)
		c.node.Columns(func(id string) {
			distinct[id] = e.distinct(g.inputs[g.owner[id]].relation, id)
			s.keys[i].table = min(s.keys[i].table, distinct[id])
			columns[i] = append(columns[i], id)
		})
	}
	for changed := true; changed; {
		changed = false
		for i, equal := range columns {
			s.keys[i].distinct = s.keys[i].table
			for _, id := range equal {
				s.keys[i].distinct = min(s.keys[i].distinct, distinct[id])
			}
			for _, id := range equal {
				changed = changed || distinct[id] > s.keys[i].distinct
				distinct[id] = s.keys[i].distinct
			}
		}
	}
	return s
}

func (s *joinSizes) of(a, b *joinTree) float64 {
	rows, distinct, limit := a.rows*b.rows, 1.0, 1.0
	for i := range s.conditions {
		switch c := &s.conditions[i]; c.link(a.inputs, b.inputs) {
		case key, fallibleKey:
			distinct, limit = distinct*s.keys[i].distinct, max(limit, s.keys[i].table)
		case filtered:
			rows *= selectivity(c.node)
		case unlinked:
		}
	}
	return max(1, rows/min(distinct, limit))
}
