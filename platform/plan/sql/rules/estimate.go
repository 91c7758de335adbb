package rules

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// Default estimates, in the tradition of System R.
const (
	unknownTableRows    = 1e6
	equalitySelectivity = 0.1
	otherSelectivity    = 1.0 / 3
	groupsPerRow        = 0.1
)

// estimator estimates sizes from the row counts of tables.
type estimator struct {
	tableRows func(*query.Table) float64
	sizes     map[*query.Relation]float64
}

func newEstimator(o *Optimizer) *estimator {
	return &estimator{tableRows: o.Rows, sizes: map[*query.Relation]float64{}}
}

// rows estimates the number of rows of a relation.
func (e *estimator) rows(r *query.Relation) float64 {
	if e.sizes[r] == 0 {
		e.sizes[r] = max(1, e.compute(r))
	}
	return e.sizes[r]
}

func (e *estimator) compute(r *query.Relation) float64 {
	switch op := r.Op.(type) {
	case *query.Scan:
		return cmp.Or(e.tableRows(op.Table), unknownTableRows)
	case *query.Values:
		return float64(len(op.Rows))
	case *query.Calc:
		return e.rows(op.In) * selectivity(op.Where)
	case *query.Group:
		combinations := 1.0
		for _, id := range op.Keys {
			combinations *= e.distinct(op.In, id)
		}
		return min(combinations, e.rows(op.In)*groupsPerRow)
	case *query.Rank:
		if op.Last > 0 && len(op.Keys) == 0 {
			return min(float64(op.Last), e.rows(op.In))
		}
	case *query.Join:
		if op.LeftOnly() {
			return e.rows(op.Left) * otherSelectivity
		}
		if op.Kind == query.Left {
			return e.rows(op.Left)
		}
		return max(e.rows(op.Left), e.rows(op.Right))
	case *query.Versions:
		return e.rows(op.Left)
	}
	total := 0.0
	for _, in := range r.Op.Inputs() {
		total += e.rows(in)
	}
	return total
}

// distinct returns an upper bound for the distinct values of a column before any filter: the rows of the
// table or aggregation that the column comes from.
func (e *estimator) distinct(r *query.Relation, id string) float64 {
	switch op := r.Op.(type) {
	case *query.Calc:
		most := 1.0
		definitions(r, op)[id].Columns(func(from string) { most = max(most, e.distinct(op.In, from)) })
		return most
	case *query.Group:
		if slices.Contains(op.Keys, id) {
			return e.distinct(op.In, id)
		}
	default:
		for _, in := range r.Op.Inputs() {
			if in.Find(id) != nil {
				return e.distinct(in, id)
			}
		}
	}
	return e.rows(r)
}

// selectivity estimates the fraction of rows for which a condition is true.
func selectivity(n *expr.Node) float64 {
	switch {
	case n == nil:
		return 1
	case isFalse(n):
		return 0
	case isCall(n, "AND"):
		all := 1.0
		for _, a := range n.Args {
			all *= selectivity(a)
		}
		return all
	case isCall(n, "OR"):
		none := 1.0
		for _, a := range n.Args {
			none *= 1 - selectivity(a)
		}
		return 1 - none
	case isCall(n, "NOT"):
		return 1 - selectivity(n.Args[0])
	case isCall(n, "=", "LIKE", "IS NULL"):
		return equalitySelectivity
	case isCall(n, "<>", "IS NOT NULL"):
		return 1 - equalitySelectivity
	}
	return otherSelectivity
}
