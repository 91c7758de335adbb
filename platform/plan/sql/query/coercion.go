package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// The binder converts values implicitly in set operations, VALUES, USING and comparisons with a subquery. A dialect cannot
// rewrite those conversions, so the binder applies PostgreSQL's rules where they differ: between FLOAT and other numbers,
// between decimals of different scales, and for local times that are ambiguous.

// followsPostgres reports whether PostgreSQL's rules apply. They do not apply in the definition of a view.
func (b *Binder) followsPostgres() bool { return b.postgres && len(b.within) == b.postgresViews }

// enterPostgres switches to PostgreSQL's rules for the query of a definition, until leave is called.
func (b *Binder) enterPostgres() (leave func()) {
	postgres, views := b.postgres, b.postgresViews
	b.postgres, b.postgresViews = true, len(b.within)
	return func() { b.postgres, b.postgresViews = postgres, views }
}

// coerce converts a value that meets another type, with one of the coercion functions of package expr. Outside
// PostgreSQL's dialect, and in the definition of a view, it returns the value.
func (b *Binder) coerce(at syntax.Node, n *expr.Node, other sqltype.Type, function string) *expr.Node {
	x, y := n.Type.Kind, other.Kind
	differs := x.Numeric() && y.Numeric() && (x == sqltype.Float || y == sqltype.Float) || x.Instant() && y.Instant()
	scales := function == expr.PostgresUnify && x.Numeric() && y.Numeric() && n.Type.Scale != other.Scale
	if !b.followsPostgres() || (x == y || !differs) && !scales {
		return n
	}
	return b.call(at, function, n, expr.NullOf(other))
}

// coercion returns the rules for the implicit casts in an expression.
func (b *Binder) coercion(at syntax.Node) expr.Coercion {
	c := b.binder(nil).Coercion(at)
	c.Collate = nil // the comparisons that the binder adds are exact
	return c
}

// commonType returns the type of a column that has values of two types.
func (b *Binder) commonType(at syntax.Node, x, y sqltype.Type) (sqltype.Type, bool) {
	coerced := func(t, other sqltype.Type) sqltype.Type {
		return b.coerce(at, expr.Column("value", t), other, expr.PostgresUnify).Type
	}
	return b.coercion(at).Common(coerced(x, y), coerced(y, x))
}

// unify converts a value to the result of commonType.
func (b *Binder) unify(at syntax.Node, n *expr.Node, common sqltype.Type) *expr.Node {
	n, err := b.coercion(at).Convert("the query", b.coerce(at, n, common, expr.PostgresUnify), common)
	if err != nil {
		fail(at, "", "%v", err)
	}
	return n
}

// compare binds a comparison that the query implies. In PostgreSQL, NaN equals itself and is greater than all numbers.
func (b *Binder) compare(at syntax.Node, operator string, x, y *expr.Node) *expr.Node {
	n := b.call(at, operator, b.coerce(at, x, y.Type, expr.PostgresComparable), b.coerce(at, y, x.Type, expr.PostgresComparable))
	if !b.followsPostgres() || len(n.Args) != 2 || !n.Args[0].Type.Kind.Approximate() {
		return b.collateCall(n)
	}
	if operator == "=" { // it remains a join key
		const key = expr.PostgresPrefix + "FLOAT KEY"
		return b.call(at, operator, b.call(at, key, n.Args[0]), b.call(at, key, n.Args[1]))
	}
	return b.call(at, expr.PostgresPrefix+operator, n.Args...)
}

// isUntypedNull reports whether a column of a PostgreSQL query is a NULL literal. Such a column is a string by itself,
// but in a set operation it has the type of the other input.
func (b *Binder) isUntypedNull(r *Relation, c Column) bool {
	calc, ok := r.Op.(*Calc)
	if !ok || !b.postgres || !c.Type.Kind.Text() {
		return false
	}
	i := slices.IndexFunc(r.Columns, func(other Column) bool { return other.ID == c.ID })
	return i >= 0 && calc.Values[i].Op == expr.OpConstant && calc.Values[i].Value.Null
}
