package scalar

import (
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// DerivedAggregate documents an aggregate function that is planned as one of aggfunc.Functions.
type DerivedAggregate struct {
	Args, Doc string
	Arity     int
}

// DerivedAggregates contains these functions by name. A UDF with the same name takes precedence. Do not modify it.
var DerivedAggregates = map[string]DerivedAggregate{
	"BOOL_AND":        {"condition", "Whether all non-NULL values are TRUE.", 1},
	"BOOL_OR":         {"condition", "Whether any value is TRUE.", 1},
	"MAX_BY":          {"value, key", "The value of the row with the largest non-NULL key. A tie returns the smallest value.", 2},
	"MIN_BY":          {"value, key", "The value of the row with the smallest non-NULL key. A tie returns the smallest value.", 2},
	"PERCENTILE_CONT": {"fraction", "With WITHIN GROUP (ORDER BY value), the same as PERCENTILE(value, fraction).", 1},
	"STRING_AGG":      {"text, separator", "The concatenation of all non-NULL strings, joined with a constant separator.", 2},
}

// Bound is an expression that is already bound. Expr provides its position.
type Bound struct {
	syntax.Expr
	Node *expr.Node
}

func (b *Binder) isUDF(name string) bool { return b.Functions != nil && b.Functions(name) != nil }
