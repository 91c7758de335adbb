package rules

import (
	"math"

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
		g := newJoinGraph(r)
		if g == nil {
			return mapInputs(r, visit)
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
	})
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
