package migrate

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// countExprs returns the number of matching expressions in a node and its subqueries.
func countExprs(n syntax.Node, matches func(syntax.Expr) bool) (count int) {
	syntax.Visitor{Expr: func(e *syntax.Expr) bool {
		if matches(*e) {
			count++
		}
		return true
	}}.Walk(n)
	return count
}

func hasSelect(q *syntax.Query, matches func(*syntax.Select) bool) (found bool) {
	syntax.Visitor{Select: func(s *syntax.Select) { found = found || matches(s) }}.Walk(q)
	return found
}

// subqueryOf returns nil unless an expression is a subquery or a comparison with one.
func subqueryOf(e syntax.Expr) *syntax.Query {
	switch e := e.(type) {
	case *syntax.Subquery:
		return e.Query
	case *syntax.In:
		return e.Query
	}
	return nil
}

// isFallibleSubquery reports whether a subquery can return too many rows, or has an expression that can fail.
func isFallibleSubquery(e syntax.Expr) bool {
	q := subqueryOf(e)
	if q == nil {
		return false
	}
	if sub, ok := e.(*syntax.Subquery); ok && !sub.Exists {
		if s, ok := q.Body.(*syntax.Select); !ok || len(s.Group) > 0 || countExprs(s, isAggregate) == 0 {
			return true
		}
	}
	return countExprs(e, func(part syntax.Expr) bool {
		_, isCast := part.(*syntax.Cast)
		return isCast || isCall(part, "/", "%", "MOD")
	}) > 0
}

func isCall(e syntax.Expr, names ...string) bool {
	c, ok := e.(*syntax.Call)
	return ok && slices.Contains(names, c.Name.Text)
}

func isAggregate(e syntax.Expr) bool {
	c, ok := e.(*syntax.Call)
	if ok {
		_, ok = aggfunc.Functions[c.Name.Text]
	}
	return ok && c.Over == nil
}

func isFiltered(q *syntax.Query) bool {
	return hasSelect(q, func(s *syntax.Select) bool { return s.Where != nil })
}

func limitsMatches(q *syntax.Query) bool { return q.Limit != nil && isFiltered(q) }

func hasGroupingSets(q *syntax.Query) bool {
	return countExprs(q, func(e syntax.Expr) bool { return isCall(e, "GROUPING SETS", "CUBE", "ROLLUP") }) > 0
}
