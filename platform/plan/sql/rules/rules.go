// Package rules is the optimizer: an ordered list of named rewrites of the logical plan.
//
// A rule returns a relation with the same rows as its argument. Except for column pruning, it also keeps
// the columns and their order, because some operations find columns by position. Relations can be shared
// within a plan, so a rule copies a relation instead of modifying it.
//
// To add a rule, write a file with a function of type Rewrite and add it to a list below. The rules of a
// released plan version are frozen, because they determine operator IDs and state layouts.
package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sql/query"
)

// Rewrite transforms a plan.
type Rewrite func(o *Optimizer, r *query.Relation) *query.Relation

// Rule is a named rewrite.
type Rule struct {
	Name    string
	Rewrite Rewrite
}

var version1 = []Rule{
	{"push-comparisons", pushComparisons},
	{"prune-columns", pruneColumns},
}

// Optimizer applies the rules of a plan version.
type Optimizer struct {
	Version planversion.Version
}

// Optimize rewrites the plan of a complete statement.
func (o *Optimizer) Optimize(r *query.Relation) *query.Relation {
	return o.apply(version1, r)
}

func (o *Optimizer) apply(rules []Rule, r *query.Relation) *query.Relation {
	for _, rule := range rules {
		r = rule.Rewrite(o, r)
	}
	return r
}

// mapInputs returns a relation over the results of f for its inputs.
func mapInputs(r *query.Relation, f func(*query.Relation) *query.Relation) *query.Relation {
	inputs := slices.Clone(r.Op.Inputs())
	for i, in := range inputs {
		inputs[i] = f(in)
	}
	return r.WithInputs(inputs...)
}
