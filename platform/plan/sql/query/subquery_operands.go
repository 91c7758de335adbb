package query

import (
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
)

// operands are the values on the left of IN that are computed before the join with its subquery. A join would evaluate a
// volatile call for each pair of rows, and it cannot call a UDF.
type operands struct {
	columns []Column
	values  []*expr.Node
}

// add returns the expression by which the join reads a value. A guarded value is NULL where its guards are false.
func (o *operands) add(b *Binder, value *expr.Node, guarded bool) *expr.Node {
	calls := false
	value.Calls(func(*expr.Node) { calls = true })
	value.Walk(func(n *expr.Node) { calls = calls || n.Volatile() })
	if !calls || Correlated(value) || value.ReadsClock() {
		return value
	}
	c := Column{ID: b.id("operand"), Type: value.Type.Or(value.Type.Nullable || guarded)}
	o.columns, o.values = append(o.columns, c), append(o.values, value)
	b.inheritCollation(c.ID, value)
	return c.node()
}

// computed returns the left input of the join with the operands as additional columns.
func (o *operands) computed(b *Binder, in *Relation, guards []*expr.Node) *Relation {
	values := slices.Clone(o.values)
	if guard := guardFor(values, guards, in); guard != nil {
		for i, v := range values {
			values[i] = &expr.Node{Op: expr.OpCall, Name: "CASE", Type: o.columns[i].Type, Args: []*expr.Node{guard, v, expr.NullOf(v.Type)}}
		}
	}
	return b.extend(in, o.columns, values)
}
