package query

import "github.com/weirstream/weir/platform/record/expr"

// Comparison is a place where an operation compares values.
type Comparison struct {
	// Operands refer to the columns of the operation's inputs. A single operand is compared between rows.
	Operands []*expr.Node
	// Ordered is set if the result depends on the order of the values, and not only on their equality.
	Ordered bool
}

// Comparisons returns the comparisons in the conditions, keys, sort orders and aggregates of a relation's own operation.
func (r *Relation) Comparisons() (out []Comparison) {
	for _, e := range r.Expressions() {
		e.Walk(func(n *expr.Node) {
			switch n.Name {
			case "=", "<>", "IN", "IS DISTINCT FROM", "IS NOT DISTINCT FROM", "NULLIF":
				out = append(out, Comparison{Operands: n.Args})
			case "<", "<=", ">", ">=", "GREATEST", "LEAST":
				out = append(out, Comparison{Operands: n.Args, Ordered: true})
			}
		})
	}
	var (
		pairs [2][]string
		keys  []string
		order []Sort
		calls []Call
	)
	switch op := r.Op.(type) {
	case *Join:
		pairs = op.Keys
	case *Versions:
		pairs = op.Keys
	case *Group:
		keys, calls = op.Keys, op.Calls
	case *Rank:
		keys, order = op.Keys, op.Order
	case *Over:
		keys, order, calls = op.Keys, op.Order, op.Calls
	}
	compare := func(ordered bool, ids ...string) {
		c := Comparison{Ordered: ordered}
		for _, id := range ids {
			c.Operands = append(c.Operands, &expr.Node{Op: expr.OpColumn, Name: id})
		}
		out = append(out, c)
	}
	for i := range pairs[0] {
		compare(false, pairs[0][i], pairs[1][i])
	}
	for _, id := range keys {
		compare(false, id)
	}
	for _, s := range order {
		compare(true, s.Column)
	}
	for _, c := range calls {
		if ordered := c.Fn == "MIN" || c.Fn == "MAX"; ordered || c.Distinct {
			compare(ordered, c.Column)
		}
	}
	return out
}
