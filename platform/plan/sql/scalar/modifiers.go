package scalar

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// ignoringNulls are the functions that accept IGNORE NULLS.
var ignoringNulls = []string{"FIRST_VALUE", "LAST_VALUE", "ARRAY_AGG"}

func isAggregate(name string) bool {
	_, ok := aggfunc.Functions[name]
	return ok || aggfunc.Synonyms[name] != ""
}

func notAnAggregate(c *syntax.Call) *syntax.Error {
	return refuse(c, "", "DISTINCT and FILTER are not allowed because %s is not an aggregate function", c.Name.Text)
}

// CheckModifiers rejects the parts of a call that its function does not support in any context. Bind checks every call
// before Before sees it, so that a binder of special functions cannot overlook one.
func (b *Binder) CheckModifiers(c *syntax.Call) *syntax.Error {
	name := c.Name.Text
	aggregate := isAggregate(name)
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
	case !aggregate && (c.Distinct || c.Filter != nil):
		if b.Ignored == nil {
			return notAnAggregate(c)
		}
		b.Ignored(notAnAggregate(c))
	}
	return nil
}
