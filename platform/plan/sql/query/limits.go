package query

import (
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

const (
	// MaxColumns limits the columns of an intermediate result. SELECT *, * doubles them in each layer.
	MaxColumns = 10_000
	// MaxExpandedRelations limits a plan in which a relation counts once for each path to it, and with it each walk of the
	// plan. An IN or EXISTS subquery that is used as a value reads the preceding plan two or three times.
	MaxExpandedRelations = 10_000_000
	// MaxSubqueryRelations limits a decorrelated subquery. Each level of nesting that references several enclosing queries
	// more than doubles it.
	MaxSubqueryRelations = 1_000_000
	// doublingRelations is the size from which a subquery is assumed to double in each enclosing query, so that it is rejected
	// before that work is done.
	doublingRelations = 10_000
)

// ColumnBytes estimates the memory of a relation per column, including the copy that a rule makes.
const ColumnBytes = 512

// checkColumns enforces MaxColumns.
func checkColumns(count int) {
	if count > MaxColumns {
		budget.Exceed("select only the required columns", "an intermediate result of the query exceeds the limit of %d columns", MaxColumns)
	}
}

// checkDecorrelated enforces MaxSubqueryRelations.
func (b *Binder) checkDecorrelated(subquery *Relation) {
	count := 0
	subquery.Walk(func(*Relation) { count++ })
	if b.Options.Meter.Step(count); count > max(doublingRelations, MaxSubqueryRelations>>max(b.depth-1, 0)) {
		budget.Exceed("rewrite some of the nested subqueries as joins", "a correlated subquery exceeds the limit of %d relational operations", MaxSubqueryRelations)
	}
}

// planSize describes the plan below a relation.
type planSize struct {
	of       *Relation // a copy of this relation must be measured again
	expanded int       // the relations of the plan as a tree
	joins    int       // on the longest path
}

// admit checks the limits for the relations of a plan that it has not seen yet, and charges them to the meter.
func (b *Binder) admit(r *Relation) planSize {
	if r.size.of == r {
		return r.size
	}
	checkColumns(len(r.Columns))
	b.Options.Meter.Hold(1+len(r.Columns), ColumnBytes)
	for i := range r.Columns {
		scalar.AdmitType(b.Options.Meter, &r.Columns[i].Type)
	}
	size := planSize{of: r, expanded: 1}
	for _, in := range r.Op.Inputs() {
		below := b.admit(in)
		size.joins = max(size.joins, below.joins)
		if size.expanded += below.expanded; size.expanded > MaxExpandedRelations {
			budget.Exceed("rewrite some IN and EXISTS subqueries as joins", "the query exceeds the limit of %d relational operations after its subqueries are expanded", MaxExpandedRelations)
		}
	}
	if _, ok := r.Op.(*Join); ok {
		if size.joins++; size.joins > syntax.MaxJoins {
			budget.Exceed("store an intermediate result with CREATE MATERIALIZED VIEW", "the query exceeds the limit of %d joins, including those for subqueries", syntax.MaxJoins)
		}
	}
	r.size = size
	return size
}

// optimize applies Options.Optimize.
func (b *Binder) optimize(r *Relation) *Relation {
	b.admit(r)
	out := b.Options.Optimize(r)
	if out != r { // the result replaces a plan that has been charged
		defer b.Options.Meter.Scope()()
		b.admit(out)
	}
	return out
}
