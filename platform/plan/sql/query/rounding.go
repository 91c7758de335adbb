package query

import (
	"math"
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// exactDoubleLimit is the magnitude below which a DOUBLE contains every integer.
const exactDoubleLimit = 1 << 53

// RoundingSensitive returns the IDs of the columns in which rounding an integer to a DOUBLE can change the result of a
// plan. It omits a column if its only uses are COUNT, NULL tests and comparisons with constants below 2^53.
func RoundingSensitive(plan *Relation) map[string]bool {
	u := roundingUses{sensitive: map[string]bool{}, origins: map[string][]string{}}
	u.markAll(plan)
	plan.Walk(u.visit)
	return u.sensitive
}

// roundingUses collects the sensitive columns. Its result does not depend on the order in which it visits relations.
type roundingUses struct {
	sensitive map[string]bool
	origins   map[string][]string // the columns of which a column is a copy
}

func (u roundingUses) visit(r *Relation) {
	switch op := r.Op.(type) {
	case *Calc:
		u.markOperands(op.Where)
		for i, value := range op.Values {
			if id := r.Columns[i].ID; value.Op == expr.OpColumn && !u.sensitive[id] {
				u.origins[id] = append(u.origins[id], value.Name)
			} else {
				u.markOperands(value)
			}
		}
	case *Group:
		for _, key := range op.Keys {
			u.mark(key)
		}
		for _, call := range op.Calls {
			if call.Fn != "COUNT" || call.Distinct {
				u.mark(call.Column)
			}
		}
	default:
		for _, in := range op.Inputs() {
			u.markAll(in)
		}
	}
}

func (u roundingUses) markAll(r *Relation) {
	for i := range r.Columns {
		u.mark(r.Columns[i].ID)
	}
}

func (u roundingUses) mark(id string) {
	if u.sensitive[id] {
		return
	}
	u.sensitive[id] = true
	for _, origin := range u.origins[id] {
		u.mark(origin)
	}
}

// markOperands marks the columns of an expression, which can be nil.
func (u roundingUses) markOperands(root *expr.Node) {
	if root == nil {
		return
	}
	if root.Op == expr.OpColumn {
		u.mark(root.Name)
	}
	root.Walk(func(n *expr.Node) {
		for _, arg := range n.Args {
			if arg.Op == expr.OpColumn && !ignoresRounding(n) {
				u.mark(arg.Name)
			}
		}
	})
}

// ignoresRounding reports whether a call returns the same result for a column's integer and for the nearest DOUBLE.
func ignoresRounding(call *expr.Node) bool {
	switch call.Name {
	case "IS NULL", "IS NOT NULL":
		return true
	case "=", "<>", "<", "<=", ">", ">=":
		return slices.ContainsFunc(call.Args, func(arg *expr.Node) bool {
			return arg.Op == expr.OpConstant && arg.Type.Kind == sqltype.Double && math.Abs(arg.Value.Real) < exactDoubleLimit
		})
	}
	return false
}
