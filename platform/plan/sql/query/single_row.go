package query

import "github.com/weirstream/weir/platform/record/expr"

// SingleRowValue returns the definition of a column if a relation consists of projections over one row of VALUES, or else nil.
func (r *Relation) SingleRowValue(column Column) *expr.Node {
	n := column.node()
	for c, ok := r.Op.(*Calc); ok; c, ok = r.Op.(*Calc) {
		if n = substituteColumns(n, r.Columns, c.Values); c.Where != nil || len(n.String()) > maxInlinedBytes {
			return nil
		}
		r = c.In
	}
	if v, ok := r.Op.(*Values); ok && len(v.Rows) == 1 {
		return substituteColumns(n, r.Columns, v.Rows[0])
	}
	return nil
}

// clockSubquery returns the value of a scalar subquery that reads the current time and no table, or nil for any other.
func (b *Binder) clockSubquery(r *Relation, value Column) *expr.Node {
	if n := r.SingleRowValue(value); n != nil && b.clockColumns[value.ID] != clockUnused && !Correlated(n) {
		return n
	}
	return nil
}

// isConstantRow reports whether the optimizer can replace a scalar subquery by its value.
func (b *Binder) isConstantRow(r *Relation, value Column) bool {
	n := r.SingleRowValue(value)
	return n != nil && Movable(n)
}

func substituteColumns(n *expr.Node, columns []Column, values []*expr.Node) *expr.Node {
	definitions := map[string]*expr.Node{}
	for i, c := range columns {
		definitions[c.ID] = values[i]
	}
	return Substitute(n, definitions)
}
