package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// minKeyReduction is how many times smaller a filtered table must be than the whole table, and than the input that it reduces.
const minKeyReduction = 5

// maxKeySteps limits the relations that are searched for the source of one join key.
const maxKeySteps = 256

// reduceAggregations keeps a batch query from computing groups that a join discards. If the keys of the join's other input
// come from a small, filtered table, a semi join with that table filters the input of the aggregation. Correlated scalar
// subqueries have this form.
func reduceAggregations(o *Optimizer, root *query.Relation) *query.Relation {
	if !o.Batch || o.Rows == nil {
		return root
	}
	e := newEstimator(o)
	return eachJoin(root, func(r *query.Relation, j query.Join) *query.Relation {
		if !j.Regular() {
			return r
		}
		inputs := slices.Clone(j.Inputs())
		for _, pair := range equalColumns(&j) {
			for side := range inputs {
				if j.Preserves(side) || !interchangeable(pair) {
					continue
				}
				k := keyReducer{o: o, e: e}
				if k.search(inputs[1-side], pair[1-side].Name); k.table != nil {
					inputs[side] = k.reduce(inputs[side], pair[side].Name)
				}
			}
		}
		return r.WithInputs(inputs...)
	})
}

// keyReducer filters an aggregation by a column of a table.
type keyReducer struct {
	o      *Optimizer
	e      *estimator
	table  *query.Relation
	column string
	steps  int
}

// search finds the smallest filtered table that contains all values of a column, except for NULL.
func (k *keyReducer) search(r *query.Relation, id string) {
	if k.steps++; k.steps > maxKeySteps {
		return
	}
	if rows := k.e.rows(r); rows*minKeyReduction <= k.unfilteredRows(r) {
		if k.table == nil || rows < k.e.rows(k.table) {
			k.table, k.column = r, id
		}
		return
	}
	switch op := r.Op.(type) {
	case *query.Calc:
		if from := definitions(r, op)[id]; from.Op == expr.OpColumn {
			k.search(op.In, from.Name)
		}
	case *query.Join:
		side := 0
		if op.Left.Find(id) == nil {
			side = 1
		}
		k.search(op.Inputs()[side], id)
		for _, pair := range equalColumns(op) {
			if pair[side].Name == id && !op.Preserves(side) && interchangeable(pair) {
				k.search(op.Inputs()[1-side], pair[1-side].Name)
			}
		}
	}
}

// unfilteredRows returns the size of the table that a relation filters. It returns 0 if the relation does anything else, or
// if evaluating it twice could have an effect. All scans of a table share one source.
func (k *keyReducer) unfilteredRows(r *query.Relation) float64 {
	switch op := r.Op.(type) {
	case *query.Scan:
		if !r.Changes {
			return k.o.Rows(op.Table)
		}
	case *query.Calc:
		if !slices.ContainsFunc(r.Expressions(), func(n *expr.Node) bool { return !query.Movable(n) }) {
			return k.unfilteredRows(op.In)
		}
	}
	return 0
}

// reduce filters the aggregation that has a column of r as a key. It returns r if there is none, or if that would not pay.
func (k *keyReducer) reduce(r *query.Relation, id string) *query.Relation {
	switch op := r.Op.(type) {
	case *query.Calc:
		if from := definitions(r, op)[id]; from.Op == expr.OpColumn {
			return r.WithInputs(k.reduce(op.In, from.Name))
		}
	case *query.Group:
		if !slices.Contains(op.Keys, id) || op.Close != "" || op.In.Changes || slices.ContainsFunc(op.Calls, mayDependOnOrder) ||
			k.e.rows(k.table)*minKeyReduction > k.e.rows(op.In) {
			return r
		}
		value := reference(k.table.Find(k.column))
		key := k.o.column("key", value.Type)
		keys := &query.Relation{Columns: []query.Column{key}, Bounded: k.table.Bounded, Op: &query.Calc{In: k.table, Values: []*expr.Node{value}}}
		semi := query.Join{Kind: query.Semi, Left: op.In, Right: keys, Condition: predicate("=", reference(op.In.Find(id)), reference(&key))}
		return r.WithInputs(semi.Relation())
	}
	return r
}

func mayDependOnOrder(c query.Call) bool {
	return !slices.Contains([]string{"COUNT", "SUM", "AVG", "MIN", "MAX"}, c.Fn)
}
