package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// A subquery becomes a join, which runs before the CASE, OR or similar expression that contains the subquery. The guards
// of a subquery are the conditions under which that expression evaluates it. The join must not fail for other rows.

// guardsOf returns the guards of the expression that a binder is binding, if that is a subquery. Listing them for each
// operand of a long OR would take quadratic time.
func (b *Binder) guardsOf(sb *scalar.Binder, e syntax.Expr) []*expr.Node {
	if !isQuery(e) {
		return nil
	}
	return sb.Guards()
}

// guardFor returns the conjunction of the guards that can be evaluated over a relation, or nil if there are none or if
// none of the expressions can fail.
func guardFor(expressions, guards []*expr.Node, in *Relation) *expr.Node {
	if !slices.ContainsFunc(expressions, CanFail) {
		return nil
	}
	var usable []*expr.Node
	for i, g := range guards {
		// A guard that can fail depends on all guards before it.
		if _, others := reads(g, in); !others && g.Pure() && (len(usable) == i || !CanFail(g)) {
			usable = append(usable, g)
		}
	}
	return And(usable...)
}

// correlatedUnder is like correlated for a subquery with guards.
func (b *Binder) correlatedUnder(guards []*expr.Node, at syntax.Node, r *Relation) (*Relation, []*expr.Node) {
	b.guards = guards
	defer func() { b.guards = nil }()
	return b.correlated(at, r)
}

// guardJoin returns the left input of the join with a subquery, and the conditions that must precede the given ones.
func (b *Binder) guardJoin(in *Relation, guards, conditions []*expr.Node) (*Relation, []*expr.Node) {
	guard := guardFor(conditions, guards, in)
	if guard == nil {
		return in, nil
	}
	column := Column{ID: b.id("guard"), Type: guard.Type}
	return b.extend(in, []Column{column}, []*expr.Node{guard}), []*expr.Node{column.node()}
}

// checkedOnUse binds a guarded scalar subquery that can return several rows. That is an error only where the value is
// used, so the subquery also counts its rows.
func (b *Binder) checkedOnUse(s *single, r *Relation, value Column) {
	first := Column{ID: b.id("single"), Type: value.Type.Null()}
	b.inheritCollation(first.ID, value.node())
	count := Column{ID: b.id("count"), Type: sqltype.Of(sqltype.BigInt)}
	r = b.grouped(r, nil, &groups{
		calls:   []Call{{Fn: "FIRST_VALUE", Column: value.ID, ID: first.ID}, {Fn: "COUNT", ID: count.ID}},
		results: []Column{first, count},
	})
	defer b.omitEmpty(topGroup(r))()
	s.rows, s.conditions = b.correlatedUnder(s.guards, s.at, r)
	s.node = b.call(s.at, expr.SingleRow, first.node(), expr.Column(count.ID, count.Type.Null()))
}
