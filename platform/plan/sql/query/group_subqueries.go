package query

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// subquery joins a subquery to the rows that are grouped, unless its value is already available.
func (g *groups) subquery(e syntax.Expr, guards []*expr.Node) *expr.Node {
	text, guard := syntax.Text(e), ""
	if len(guards) > 0 {
		guard = And(guards...).String()
	}
	if n := cmp.Or(g.queries[text][""], g.queries[text][guard]); n != nil {
		return n
	}
	if _, ok := g.in.Op.(*Sessions); ok {
		fail(e, "use FROM TABLE("+windowKinds["SESSION"]+")", "subqueries are not supported in an aggregation that uses GROUP BY SESSION")
	}
	if g.queries[text] == nil {
		g.queries[text] = map[string]*expr.Node{}
	}
	if m := g.b.mark(g.inner, e, guards, func(v syntax.Expr) *expr.Node { return must(g.binder().Bind(v)) }); m != nil {
		g.in, g.queries[text][guard] = g.b.marked(g.in, m), m.node
	} else {
		one := g.b.single(g.inner, e.(*syntax.Subquery), guards)
		g.in, g.queries[text][guard] = g.b.withSingle(g.in, &one), one.node
	}
	return g.queries[text][guard]
}

// asksAnew reports whether an expression contains a subquery that is not part of a key.
func (g *groups) asksAnew(e syntax.Expr) (found bool) {
	walk(e, func(e syntax.Expr) bool {
		found = found || isQuery(e) && g.queries[syntax.Text(e)] == nil
		return !found
	})
	return found
}

// subqueryKey returns the key that GROUP BY computes with the same subquery, or nil.
func (g *groups) subqueryKey(e syntax.Expr) *expr.Node {
	if n := g.queries[syntax.Text(e)][""]; n != nil {
		if at := slices.IndexFunc(g.keys, func(k key) bool { return k.text == n.String() }); at >= 0 {
			return g.keyNode(g.keys[at])
		}
	}
	return nil
}

// requireKeys checks the correlation of a subquery that is joined after the aggregation, if there is one.
func (g *groups) requireKeys(subquery syntax.Node, rows *Relation, conditions []*expr.Node) {
	if g == nil {
		return
	}
	need(conditions, func(id string) {
		c := g.in.Find(id)
		switch {
		case c == nil || rows.Find(id) != nil || g.alwaysGroupsBy(id):
		case slices.ContainsFunc(g.keys, func(k key) bool { return k.column.ID == id }):
			fail(subquery, "move the aggregation into a subquery in FROM", "a subquery cannot reference column %s, because a grouping set omits it", c.Name)
		default:
			fail(subquery, "add it to GROUP BY, or move the subquery into an aggregate function",
				"a subquery references column %s, which does not appear in GROUP BY", c.Name)
		}
	})
}
