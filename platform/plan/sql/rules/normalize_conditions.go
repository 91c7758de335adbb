package rules

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
)

// normalizeConditions gives equivalent conditions of filters and joins one form, so that later rules match
// that form only.
func normalizeConditions(_ *Optimizer, root *query.Relation) *query.Relation {
	return bottomUp(root, func(r *query.Relation) *query.Relation {
		switch op := r.Op.(type) {
		case *query.Calc:
			if op.Where != nil {
				return r.With(&query.Calc{In: op.In, Where: query.And(normalize(op.Where)...), Values: op.Values})
			}
		case *query.Join:
			if op.Condition != nil {
				j := *op
				j.Condition = query.And(normalize(op.Condition)...)
				return r.With(&j)
			}
		}
		return r
	})
}

// normalize returns the distinct conjuncts of a condition. It folds constants, moves NOT inward, puts the
// constant of a comparison on the right, and factors common conjuncts out of OR. The result is TRUE for the
// same rows, but can be FALSE where the condition is NULL.
func normalize(condition *expr.Node) []*expr.Node {
	return conjuncts(foldConstants(condition))
}

func foldConstants(n *expr.Node) *expr.Node {
	if n.Op != expr.OpCall {
		return n
	}
	out := *n
	out.Args = make([]*expr.Node, len(n.Args))
	for i, a := range n.Args {
		out.Args[i] = foldConstants(a)
	}
	folded, _ := expr.Fold(&out)
	return folded
}

var (
	mirrored = map[string]string{"=": "=", "<>": "<>", "<": ">", "<=": ">=", ">": "<", ">=": "<="}
	negated  = map[string]string{
		"=": "<>", "<>": "=", "<": ">=", "<=": ">", ">": "<=", ">=": "<", "AND": "OR", "OR": "AND",
		"IS NULL": "IS NOT NULL", "IS NOT NULL": "IS NULL", "IS NOT TRUE": "IS TRUE", "IS FALSE": "IS NOT FALSE",
		"IS DISTINCT FROM": "IS NOT DISTINCT FROM",
	}
)

// conjuncts is normalize for a condition whose constants are folded.
func conjuncts(n *expr.Node) []*expr.Node {
	var c conjunction
	if c.add(n); c.hasAnd {
		return distinct(c.parts)
	}
	return c.parts
}

// conjunction collects the conjuncts of a condition.
type conjunction struct {
	parts  []*expr.Node
	hasAnd bool
}

func (c *conjunction) add(n *expr.Node) {
	switch {
	case isFalse(n):
		c.parts = append(c.parts, truth(false))
	case n.Op == expr.OpConstant:
	case isCall(n, "AND"):
		c.hasAnd = true
		for _, a := range n.Args {
			c.add(a)
		}
	case isCall(n, "OR"):
		c.parts = append(c.parts, factor(n)...)
	default:
		if simpler := simplify(n); simpler != nil {
			c.add(simpler)
		} else {
			c.parts = append(c.parts, n)
		}
	}
}

// simplify returns a condition that is TRUE for the same rows and closer to the normal form, or nil.
func simplify(n *expr.Node) *expr.Node {
	switch {
	case isCall(n, "IS TRUE"), isCall(n, "CASE", "IF") && len(n.Args) == 3 && isTrue(n.Args[1]) && isFalse(n.Args[2]):
		return n.Args[0]
	case isCall(n, "=") && n.Args[1].Op == expr.OpConstant && n.Args[1].Type.Kind == boolean.Kind && !isFalse(n.Args[1]):
		return n.Args[0]
	case isCall(n, "=", "<>", "<", "<=", ">", ">=") && n.Args[1].Op == expr.OpConstant && selectsConstant(n.Args[0]):
		choice := n.Args[0]
		compared := func(value *expr.Node) *expr.Node { return foldConstants(predicate(n.Name, value, n.Args[1])) }
		if isTrue(compared(choice.Args[1])) && isFalse(compared(choice.Args[2])) {
			return choice.Args[0]
		}
	case isCall(n, "NOT"):
		return negate(n.Args[0])
	case n.Op == expr.OpCall && mirrored[n.Name] != "" && n.Args[0].Op == expr.OpConstant && n.Args[1].Op != expr.OpConstant:
		return predicate(mirrored[n.Name], n.Args[1], n.Args[0])
	}
	return nil
}

// selectsConstant reports whether n chooses between two constants, as CASE WHEN c THEN 1 ELSE 0 END does.
func selectsConstant(n *expr.Node) bool {
	return isCall(n, "CASE", "IF") && len(n.Args) == 3 && n.Args[1].Op == expr.OpConstant && n.Args[2].Op == expr.OpConstant
}

func isTrue(n *expr.Node) bool { return n.Op == expr.OpConstant && !isFalse(n) }

// negate returns NOT n without NOT at the root, or nil if there is no such form.
func negate(n *expr.Node) *expr.Node {
	switch {
	case isCall(n, "NOT"):
		return n.Args[0]
	case n.Op != expr.OpCall || negated[n.Name] == "":
		return nil
	case isCall(n, "AND", "OR"):
		args := make([]*expr.Node, len(n.Args))
		for i, a := range n.Args {
			args[i], _ = expr.Fold(predicate("NOT", a))
		}
		return predicate(negated[n.Name], args...)
	case n.Args[0].Type.Kind.Approximate() || n.Args[0].Type.Kind.Nested(): // NaN and nested NULLs are unordered
		return nil
	}
	return predicate(negated[n.Name], n.Args...)
}

// fingerprint is equal for equal conditions, regardless of the operand order of an equality.
func fingerprint(n *expr.Node) string {
	if !isCall(n, "=") {
		return n.String()
	}
	a, b := n.Args[0].String(), n.Args[1].String()
	return min(a, b) + " = " + max(a, b)
}

// distinct removes repeated conjuncts. It reduces a conjunction that contains FALSE to FALSE.
func distinct(all []*expr.Node) []*expr.Node {
	if slices.ContainsFunc(all, isFalse) {
		return []*expr.Node{truth(false)}
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(all), func(c *expr.Node) bool {
		key := fingerprint(c)
		repeated := seen[key] && c.Pure()
		seen[key] = true
		return repeated
	})
}

// factor rewrites (a AND b) OR (a AND c) to a AND (b OR c).
func factor(or *expr.Node) []*expr.Node {
	var branches [][]*expr.Node
	for _, a := range or.Args {
		if branch := conjuncts(a); len(branch) != 1 || !isFalse(branch[0]) {
			branches = append(branches, branch)
		}
	}
	if len(branches) == 0 {
		return []*expr.Node{truth(false)}
	}
	if len(branches) == 1 {
		return branches[0]
	}
	inAll := inAllBranches(branches)
	specific := func(c *expr.Node) bool { return !inAll(c) || query.CanFail(c) }
	common := slices.DeleteFunc(slices.Clone(branches[0]), specific)
	var rest []*expr.Node
	for _, branch := range branches {
		switch c := query.And(slices.DeleteFunc(branch, func(c *expr.Node) bool { return !specific(c) })...); {
		case c == nil:
			return common
		case isCall(c, "OR") && rest == nil:
			rest = c.Args // no other node has them, because factor has made c
		case isCall(c, "OR"):
			rest = append(rest, c.Args...)
		default:
			rest = append(rest, c)
		}
	}
	return append(common, disjunction(rest))
}

// inAllBranches returns a function that reports whether a deterministic conjunct occurs as often as there are branches. It compares
// shapes first, because the first branch of a OR b OR … OR z contains all others but the last.
func inAllBranches(branches [][]*expr.Node) func(*expr.Node) bool {
	type shape struct {
		name string
		args int
	}
	all, shapes, counts := slices.Concat(branches...), map[shape]int{}, map[string]int{}
	for _, c := range all {
		shapes[shape{c.Name, len(c.Args)}]++
	}
	candidate := func(c *expr.Node) bool { return shapes[shape{c.Name, len(c.Args)}] >= len(branches) }
	for _, c := range all {
		if candidate(c) && c.Pure() {
			counts[fingerprint(c)]++
		}
	}
	return func(c *expr.Node) bool { return candidate(c) && counts[fingerprint(c)] >= len(branches) }
}
