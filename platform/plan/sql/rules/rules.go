// Package rules is the optimizer: an ordered list of named rewrites of the logical plan.
//
// A rule returns a relation with the same rows as its argument. Except for column pruning, it also keeps
// the columns and their order, because some operations find columns by position. Relations can be shared
// within a plan, so a rule copies a relation instead of modifying it.
//
// To add a rule, write a file with a function of type Rewrite and add it to a list below. A running
// pipeline keeps its stored plan, so a new rule affects it only at its next edit.
package rules

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Rewrite transforms a plan.
type Rewrite func(o *Optimizer, r *query.Relation) *query.Relation

// Rule is a named rewrite.
type Rule struct {
	Name    string
	Rewrite Rewrite
}

// clauseRules determine the kind of each join, and with it the time attributes and the changelog mode.
// Until extract-join-keys has run, the keys of a join are part of its condition.
var clauseRules = slices.Concat([]Rule{
	{"normalize-conditions", normalizeConditions},
	{"simplify-outer-joins", simplifyOuterJoins},
	{"inline-single-rows", inlineSingleRows},
	{"push-filters", pushFilters},
}, joinRules, []Rule{
	{"lift-temporal-filters", liftTemporalFilters},
})

// joinRules find the joins whose state the watermark bounds.
var joinRules = []Rule{
	{"window-joins", windowJoins},
	{"interval-joins", intervalJoins},
	{"avoid-cross-joins", avoidCrossJoins},
	{"window-joins", windowJoins},
	{"interval-joins", intervalJoins},
	{"imply-time-bounds", implyTimeBounds},
	{"order-interval-joins", orderIntervalJoins},
	{"order-semi-joins", orderSemiJoins},
}

var statementRules = slices.Concat(clauseRules, []Rule{
	{"split-disjunctions", splitDisjunctions},
	{"transitive-filters", transitiveFilters},
	{"push-temporal-filters", pushTemporalFilters},
	{"limit-ranked-rows", limitRankedRows},
	{"limit-predictions", limitPredictions},
	{"remove-empty-inputs", removeEmptyInputs},
	{"order-joins-by-size", orderJoinsBySize},
	{"reduce-aggregations", reduceAggregations},
	{"null-aware-anti-joins", nullAwareAntiJoins},
	{"extract-join-keys", extractJoinKeys},
	{"keep-empty-aggregates", keepEmptyAggregates},
	{"identify-awaiting-rows", identifyAwaitingRows},
	{"prune-columns", pruneColumns},
	{"inline-unread-rows", inlineUnreadRows},
	{"discard-unnested-columns", discardUnnestedColumns},
	{"delay-watermarks", delayWatermarks},
	{"scan-ranges", scanRanges},
})

// Optimizer applies the rules to one statement.
type Optimizer struct {
	Batch bool
	Zone  string // the session time zone
	// Materialized is set if the statement defines a materialized view.
	Materialized bool
	// Rows estimates the number of rows of a bounded table. It returns 0 if the size is unknown. If Rows is nil,
	// joins keep their written order.
	Rows func(*query.Table) float64
	// ByClock returns a copy of a table whose watermark follows processing time.
	ByClock func(*query.Table) *query.Table
	// Awaits reports whether an expression, which can be nil, calls a function that awaits an endpoint.
	Awaits func(*expr.Node) bool
	// CallsProcess reports whether an expression, which can be nil, calls a function in a process, whose code can change.
	CallsProcess func(*expr.Node) bool
	// Meter, if set, counts the work of the rules.
	Meter *budget.Meter
	// AfterRule, if set, receives the argument and the result of each rule. Tests validate plans with it.
	AfterRule func(rule string, before, after *query.Relation)

	generated int // the number of columns that rules have added
}

// OptimizeClause rewrites the FROM and WHERE clauses of a query while it is being bound. The clauses above
// them depend on the result: a window, for example, requires the time attribute that only an interval
// join preserves.
func (o *Optimizer) OptimizeClause(r *query.Relation) *query.Relation {
	if o.endsLongChain(r) {
		return r
	}
	defer o.Meter.Scope()() // the result replaces the argument
	return o.apply(clauseRules, r)
}

// maxChain is how many consecutive calculations a condition moves through. Without this limit, each of n layers of views
// would rewrite all layers below it.
const maxChain = 32

// endsLongChain reports whether a relation is the last of more than maxChain calculations over each other.
func (o *Optimizer) endsLongChain(r *query.Relation) bool {
	for range maxChain + 1 {
		c, ok := r.Op.(*query.Calc)
		if !ok {
			return false
		}
		r = c.In
	}
	return true
}

// Optimize rewrites the plan of a complete statement.
func (o *Optimizer) Optimize(r *query.Relation) *query.Relation {
	return o.apply(statementRules, r)
}

// column returns a new hidden column. SQL text cannot contain the first character of its ID.
func (o *Optimizer) column(name string, t sqltype.Type) query.Column {
	o.generated++
	return query.Column{ID: "\x00" + name + strconv.Itoa(o.generated), Type: t}
}

func (o *Optimizer) apply(rules []Rule, r *query.Relation) *query.Relation {
	size := 0
	r.Walk(func(r *query.Relation) { size += 1 + len(r.Columns) })
	for _, rule := range rules {
		o.Meter.Step(size)
		before := r
		if r = rule.Rewrite(o, r); o.AfterRule != nil {
			o.AfterRule(rule.Name, before, r)
		}
	}
	return r
}
