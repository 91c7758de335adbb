package match

import (
	"math"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// loop is a state of the automaton in which a run can take any number of rows, and whose tests accept one range of values for each
// reference, as B.v > A.v does. If a row leaves the runs with the least and the greatest values in that state, it leaves all
// others there too.
type loop struct {
	variable int // of the rows that it takes
	tests    []loopTest
	ordered  []int // the tracked references that the tests read, and in which runs can differ
	program  *expr.Program
}

// loopTest is a condition with the result that it must have for a run to stay in a loop.
type loopTest struct {
	variable int
	holds    bool
	compiled int // it fails on an overflow, which would break the order of the values
}

// bindLoops finds the loops of the pattern.
func (o *Operator) bindLoops(refs *schema.Schema) {
	pattern := o.config.Pattern
	o.loops = make([]*loop, len(pattern)+1)
	if len(o.tracked) == 0 || slices.ContainsFunc(o.tracked, func(r *reference) bool { return !r.associative() }) {
		return
	}
	for at, e := range pattern {
		if e.Variable == Branch || e.Most != 0 {
			continue
		}
		tests := []loopTest{{variable: e.Variable, holds: true}}
		if !e.Greedy {
			o.reach(at+1, func(_ int, next *Element) bool {
				tests = append(tests, loopTest{variable: next.Variable})
				return next.Least == 0
			})
		}
		o.loops[at] = o.newLoop(e.Variable, tests, refs)
	}
	if o.config.Absent != nil {
		o.loops[len(pattern)] = o.newLoop(skipped, []loopTest{{variable: *o.config.Absent}}, refs)
	}
}

// associative reports whether the result is the same however the rows are grouped into digests of a fixed size.
func (r *reference) associative() bool {
	return r.method != byReplay && (r.method != byMerge || !r.rounds() && slices.Contains([]string{"COUNT", "SUM", "AVG", "MIN", "MAX"}, r.Call.Fn))
}

// newLoop returns nil if the tests do not have the required form.
func (o *Operator) newLoop(variable int, tests []loopTest, refs *schema.Schema) *loop {
	l := &loop{variable: variable, program: expr.NewProgram(refs)}
	for _, t := range tests {
		n := o.config.Defines[t.variable]
		if n == nil && t.holds {
			continue
		}
		v, ok := o.varyingIn(l, t.variable)
		if !ok || n == nil || !n.Pure() || !v.isRange(n, t.holds) {
			return nil
		}
		var err error
		if t.compiled, err = l.program.Add(v.strict(n)); err != nil {
			return nil
		}
		l.tests = append(l.tests, t)
	}
	return l
}

// varying names the references of a condition in which the runs of a loop can differ.
type varying []string

// varyingIn finds these references, and adds them to the loop. It returns false if a row can change their order.
func (o *Operator) varyingIn(l *loop, tested int) (v varying, ok bool) {
	for _, at := range o.conditions[tested].sources {
		if at < 0 {
			continue
		}
		switch r := o.tracked[at]; {
		case !r.includes(l.variable) && r.includes(tested):
			return nil, false
		case !r.includes(l.variable), r.method == byFirst, r.Call != nil && slices.Contains([]string{"COUNT", "SUM", "MIN", "MAX"}, r.Call.Fn):
			if v = append(v, r.Name); !slices.Contains(l.ordered, at) {
				l.ordered = append(l.ordered, at)
			}
		case r.Call != nil || r.Offset >= minSteadyRows: // otherwise it reads a row that all runs have taken
			return nil, false
		}
	}
	return v, true
}

func (v varying) in(n *expr.Node) (found bool) {
	n.Columns(func(name string) { found = found || slices.Contains(v, name) })
	return found
}

// onlyArgument returns the index of the only argument that varies, or -1.
func (v varying) onlyArgument(n *expr.Node) int {
	at := slices.IndexFunc(n.Args, v.in)
	if slices.ContainsFunc(n.Args[at+1:], v.in) {
		return -1
	}
	return at
}

// isRange reports whether the values for which a condition holds, or does not hold, form one range for each reference.
func (v varying) isRange(n *expr.Node, holds bool) bool {
	if !v.in(n) {
		return true
	}
	if n.Name == "AND" && holds || n.Name == "OR" && !holds {
		return !slices.ContainsFunc(n.Args, func(a *expr.Node) bool { return !v.isRange(a, holds) })
	}
	at := v.onlyArgument(n)
	if at < 0 {
		return false
	}
	switch operand := n.Args[at]; n.Name {
	case "AND", "OR":
		return v.isRange(operand, holds)
	case "=", "<>":
		return holds == (n.Name == "=") && v.isMonotonic(operand)
	case "<", "<=", ">", ">=":
		if isUpperBound := (n.Name[0] == '<') == (at == 0); operand.Name == "ABS" && isUpperBound == holds && (holds || operand.Type.Kind.Exact()) {
			operand = operand.Args[0]
		}
		return v.isMonotonic(operand)
	}
	return false
}

// isMonotonic reports whether a varying expression only rises or only falls with one reference, unless it overflows.
func (v varying) isMonotonic(n *expr.Node) bool {
	at := v.onlyArgument(n)
	if at < 0 {
		return n.Op == expr.OpColumn
	}
	ok, from := false, n.Args[at].Type.Kind
	switch n.Name {
	case "+", "-", "NEGATE", expr.CheckedSum:
		ok = n.Type.Kind.Numeric()
	case "*", "/":
		factor := n.Args[1-at].Value
		ok = (at == 0 || n.Name == "*") && (n.Type.Kind.Exact() || factor != nil && factor.Real != 0 && !math.IsInf(factor.Real, 0))
	case "CAST", expr.Rescale:
		ok = from.Numeric() && n.Type.Kind.Numeric() || from.Instant() && from == n.Type.Kind
	case "ADD INTERVAL":
		ok = from.Instant() && n.Args[1].Type.Kind == sqltype.Millis
	}
	return ok && v.isMonotonic(n.Args[at])
}

// strict returns a copy of an expression in which the varying parts fail on an overflow.
func (v varying) strict(n *expr.Node) *expr.Node {
	if !v.in(n) {
		return n
	}
	out := *n
	out.Args = nil
	for _, a := range n.Args {
		out.Args = append(out.Args, v.strict(a))
	}
	return expr.Coercion{Strict: true}.Correct(&out)
}
