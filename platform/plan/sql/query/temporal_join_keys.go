package query

import (
	"fmt"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// withTemporalKeysInOn moves the equalities of columns from WHERE to the last join of a query, if that is an inner
// temporal or lookup join. Such a join cannot be bound without its keys.
func withTemporalKeysInOn(s *syntax.Select) *syntax.Select {
	j, ok := s.From.(*syntax.Join)
	if !ok || s.Where == nil || j.Kind != "CROSS" && (j.Kind != "INNER" || j.On == nil) {
		return s
	}
	if right, ok := j.Right.(*syntax.TableName); !ok || right.AsOf == nil {
		return s
	}
	out, join := *s, *j
	out.From, out.Where = &join, nil
	for _, part := range parts(s.Where) {
		into := &out.Where
		if equatesColumns(part) {
			into, join.Kind = &join.On, "INNER"
		}
		if *into != nil {
			part = syntax.Operator(part.At(), "AND", *into, part)
		}
		*into = part
	}
	return &out
}

func equatesColumns(e syntax.Expr) bool {
	c, ok := e.(*syntax.Call)
	if !ok || !c.Operator || c.Name.Text != "=" {
		return false
	}
	_, left := c.Args[0].(*syntax.Column)
	_, right := c.Args[1].(*syntax.Column)
	return left && right
}

// probeOf solves value = stored for a column of the table. Only the rows in which the column equals probe can satisfy the
// equality. If stored is a cast, those rows must still be tested, because probe is rounded. column is nil if there is no solution.
func (b *Binder) probeOf(value, stored *expr.Node) (probe, column *expr.Node) {
	if stored.Op == expr.OpColumn {
		return value, stored
	}
	if column = castColumn(stored); column == nil || !isInjective(column.Type, stored.Type) {
		return nil, nil
	}
	if !column.Type.Kind.Numeric() { // strings and times of any length have the same representation
		return value, column
	}
	probe, err := expr.TryCast(value, column.Type, b.zone())
	if err != nil {
		return nil, nil
	}
	return probe, column
}

// castColumn returns the column in CAST(column AS type), or nil for any other expression.
func castColumn(n *expr.Node) *expr.Node {
	if n.Op != expr.OpCall || n.Name != "CAST" && n.Name != expr.Rescale || n.Args[0].Op != expr.OpColumn {
		return nil
	}
	return n.Args[0]
}

// isInjective reports whether a cast keeps different values apart.
func isInjective(from, to sqltype.Type) bool {
	const longestInteger = len("-9223372036854775808")
	a, b := from.Kind, to.Kind
	switch {
	case a.Integer() && b.Integer():
		return a <= b
	case a.Integer() && b == sqltype.Varchar:
		return to.Precision >= longestInteger
	case b == sqltype.Double:
		return a == sqltype.Float || a.Integer() && a != sqltype.BigInt
	case b == sqltype.Decimal: // a value that is too large becomes NULL
		return a.Integer() || a == sqltype.Decimal && to.Scale >= from.Scale
	}
	return (a.Text() && b == sqltype.Varchar || a.Instant() && a == b) && to.Precision >= from.Precision
}

// unusableKeyHint explains how to change an equality that probeOf cannot solve.
func unusableKeyHint(stored *expr.Node, table *Relation) string {
	column := castColumn(stored)
	if column == nil {
		return "compare the column itself, not an expression over it"
	}
	return fmt.Sprintf("column %s has type %s but is compared as %s; CAST the other side to %[2]s",
		table.Find(column.Name).Name, column.Type.Plain(), stored.Type.Plain())
}
