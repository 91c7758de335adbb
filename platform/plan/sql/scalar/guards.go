package scalar

import (
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// guard is a test of an earlier operand that decides whether a later operand is evaluated.
type guard struct {
	test    string
	operand *expr.Node
}

// continuesIf contains the functions that evaluate an argument only if all earlier arguments pass a test.
var continuesIf = map[string]string{"AND": "IS NOT FALSE", "OR": "IS NOT TRUE", "COALESCE": "IS NULL", "IFNULL": "IS NULL"}

// Guards returns the conditions under which the expression that is being bound is evaluated, in the order of their
// evaluation. They are never NULL.
func (b *Binder) Guards() (conditions []*expr.Node) {
	for _, g := range b.guards {
		if c, err := expr.Call(g.test, b.Zone, g.operand); err == nil { // the enclosing call reports a wrong type
			conditions = append(conditions, c)
		}
	}
	return conditions
}

func (b *Binder) dropGuards(keep int) { b.guards = b.guards[:keep] }

// arguments binds the arguments of a function, each under its guards.
func (b *Binder) arguments(function string, list []syntax.Expr) ([]*expr.Node, *syntax.Error) {
	defer b.dropGuards(len(b.guards))
	var out []*expr.Node
	for i, e := range list {
		n, err := b.Bind(e)
		if err != nil {
			return nil, err
		}
		switch out = append(out, n); {
		case continuesIf[function] != "":
			b.guards = append(b.guards, guard{continuesIf[function], n})
		case function == "IF" && i == 0:
			b.guards = append(b.guards, guard{"IS TRUE", n})
		case function == "IF":
			b.guards[len(b.guards)-1].test = "IS NOT TRUE"
		}
	}
	return out, nil
}
