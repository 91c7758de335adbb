package scalar

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// ignoringNulls are the functions that accept IGNORE NULLS.
var ignoringNulls = []string{"FIRST_VALUE", "LAST_VALUE", "ARRAY_AGG"}

func (b *Binder) isAggregate(name string) bool {
	_, ok := aggfunc.Functions[name]
	_, derived := DerivedAggregates[name]
	return ok || aggfunc.Synonyms[name] != "" || derived && !b.isUDF(name)
}

func notAnAggregate(c *syntax.Call) *syntax.Error {
	return refuse(c, "", "DISTINCT and FILTER are not allowed because %s is not an aggregate function", c.Name.Text)
}

// CheckModifiers rejects the parts of a call that its function does not support in any context. Bind checks every call
// before Before sees it, so that a binder of special functions cannot overlook one.
func (b *Binder) CheckModifiers(c *syntax.Call) *syntax.Error {
	name := c.Name.Text
	aggregate := b.isAggregate(name)
	star := slices.ContainsFunc(c.Args, func(a syntax.Expr) bool {
		_, ok := a.(*syntax.Star)
		return ok
	})
	switch {
	case c.IgnoreNulls && c.RespectNulls:
		return refuse(c, "", "IGNORE NULLS and RESPECT NULLS cannot be combined")
	case c.IgnoreNulls && !slices.Contains(ignoringNulls, name):
		return refuse(c, "use a subquery to filter out the NULL values", "%s does not support IGNORE NULLS", name)
	case aggregate && (star || len(c.Args) == 0) && (c.Distinct || name == aggfunc.Approximate):
		return refuse(c, "use SELECT COUNT(*) FROM (SELECT DISTINCT * FROM …)", "%s(DISTINCT *) is not supported", name)
	case aggregate && star && len(c.Args) > 1:
		return refuse(c, "", "when * is passed to %s, it must be the only argument", name)
	case !aggregate && len(c.Order) > 0:
		return refuse(c, "", "ORDER BY is not allowed because %s is not a supported aggregate function", name)
	case !aggregate && (c.Distinct || c.Filter != nil):
		return notAnAggregate(c)
	}
	return nil
}
