package scalar

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// MaxExpandedNodes limits an expression in which every use of an operand counts, and with it each walk of the expression. It is
// far above expr.MaxNodes, because the optimizer can still remove the expression.
const MaxExpandedNodes = 2_000_000

// SplitHint is the hint for an expression that is too large.
const SplitHint = "compute parts of the expression as columns of a subquery, or replace a long list or CASE by a join"

// NodeBytes estimates the memory of an expression node.
const NodeBytes = 256

// Bind resolves and type-checks an expression. An operand that a simple CASE or BETWEEN repeats is bound once, unless it contains
// a subquery or an OVER function, for which each use adds an operation to the plan.
func (b *Binder) Bind(e syntax.Expr) (*expr.Node, *syntax.Error) {
	b.Meter.Step(1)
	if n := b.bound[e]; n != nil {
		return n, nil
	}
	before := b.operations
	if addsOperation(e) {
		if b.operations++; b.operations > expr.MaxNodes {
			return nil, refuse(e, SplitHint, "the expression exceeds the limit of %d subqueries and OVER functions after CASE and BETWEEN have repeated their operands", expr.MaxNodes)
		}
	}
	b.depth++
	n, err := b.bind(e)
	if b.depth--; err != nil {
		return nil, err
	}
	b.Meter.Hold(1, NodeBytes)
	if _, constructs := e.(*syntax.Items); constructs && b.Meter != nil {
		AdmitType(b.Meter, &n.Type)
	}
	n = expr.Share(n, &b.sizes)
	size := b.sizes.Of(n)
	if size.Nodes > MaxExpandedNodes {
		return nil, refuse(e, SplitHint, "the expression exceeds the limit of %d operations after CASE, IN, BETWEEN and NULLIF have repeated their operands", MaxExpandedNodes)
	}
	if b.depth == 0 && !b.Probing { // later phases expand the expression
		b.Meter.Hold(size.Nodes, NodeBytes)
		b.Meter.Hold(size.ConstantBytes/NodeBytes, 2*NodeBytes)
	}
	if _, column := e.(*syntax.Column); !column && (b.operations == before || slices.Contains(b.operands, e)) {
		if b.bound == nil {
			b.bound = map[syntax.Expr]*expr.Node{}
		}
		b.bound[e] = n
	}
	return n, nil
}

// bindOnce makes all comparisons of a simple CASE use one result for its operand, even if that contains a subquery. The result
// depends on the current guards, so it is discarded when the caller calls done.
func (b *Binder) bindOnce(operand syntax.Expr) (done func()) {
	if operand == nil {
		return func() {}
	}
	b.operands = append(b.operands, operand)
	return func() {
		b.operands = b.operands[:len(b.operands)-1]
		delete(b.bound, operand)
	}
}

func addsOperation(e syntax.Expr) bool {
	switch e := e.(type) {
	case *syntax.Subquery:
		return true
	case *syntax.In:
		return e.Query != nil
	case *syntax.Call:
		return e.Over != nil
	}
	return false
}

// markSite gives the non-deterministic call that a written call produced its position. The arguments already have theirs.
// PROCTIME() has none, because it denotes a time attribute rather than a value.
func (b *Binder) markSite(n *expr.Node, written *syntax.Call) {
	if n == nil || written.Operator || written.Name.To == 0 || b.marked[n] || !b.sizes.Of(n).Impure {
		return
	}
	if n.Site == 0 && (n.Volatile() || len(n.Args) == 0 && n.ReadsClock() && n.Name != "PROCTIME") {
		n.Site = written.Name.From + 1
	}
	if b.marked == nil {
		b.marked = map[*expr.Node]bool{}
	}
	b.marked[n] = true
	for _, a := range n.Args {
		b.markSite(a, written)
	}
}
