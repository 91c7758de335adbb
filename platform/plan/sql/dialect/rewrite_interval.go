package dialect

import (
	"strconv"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// intervalSum is a computed interval, divided as PostgreSQL stores it: a day is not 24 hours when the clocks change.
// A part is nil if it has no terms.
type intervalSum struct{ days, time syntax.Expr }

// addIntervalSum rewrites the addition or subtraction of a computed interval so that its days are applied before its
// time. It returns nil for other expressions.
func (r *rewriter) addIntervalSum(c *syntax.Call) syntax.Expr {
	name := c.Name.Text
	if name != "+" && name != "-" || len(c.Args) != 2 {
		return nil
	}
	x, y := c.Args[0], c.Args[1]
	if r.addTerms(&intervalSum{}, x, "+") {
		if name == "-" || r.addTerms(&intervalSum{}, y, "+") { // the result is an interval
			return nil
		}
		x, y = y, x
	}
	var sum intervalSum
	if _, literal := y.(*syntax.Literal); literal || !r.addTerms(&sum, y, "+") {
		return nil
	}
	out := r.expr(x)
	if sum.days != nil {
		out = postgres(c, name, out, sum.days, literalAt(c, "TEXT", "DAY"))
	}
	if sum.time != nil {
		out = postgres(c, name, out, sum.time, literalAt(c, "TEXT", "HOUR"))
	}
	return out
}

// addTerms adds an expression to a sum, or subtracts it. It reports whether each term is known to be days or time.
func (r *rewriter) addTerms(sum *intervalSum, e syntax.Expr, operator string) bool {
	opposite := map[string]string{"+": "-", "-": "+"}[operator]
	if c, ok := e.(*syntax.Call); ok && c.Operator {
		switch name := c.Name.Text; {
		case name == "NEGATE":
			return r.addTerms(sum, c.Args[0], opposite)
		case name == "+" && len(c.Args) == 2:
			return r.addTerms(sum, c.Args[1], operator) && r.addTerms(sum, c.Args[0], operator)
		case name == "-" && len(c.Args) == 2:
			return r.addTerms(sum, c.Args[1], opposite) && r.addTerms(sum, c.Args[0], operator)
		}
	}
	part := &sum.time
	switch termUnit(e) {
	case "DAY", "WEEK":
		part = &sum.days
	case "HOUR", "MINUTE", "SECOND":
	default:
		return false
	}
	switch term := r.expr(e); {
	case *part != nil:
		*part = postgres(e, operator, *part, term)
	case operator == "-":
		*part = postgres(e, "NEGATE", term)
	default:
		*part = term
	}
	return true
}

// termUnit returns the unit of an interval literal or of its multiple. It is empty for other expressions, and for a
// multiple of days that may have a fraction.
func termUnit(e syntax.Expr) string {
	if l, ok := e.(*syntax.Literal); ok && l.Kind == "INTERVAL" {
		return l.Unit
	}
	c, ok := e.(*syntax.Call)
	if !ok || !c.Operator || c.Name.Text != "*" {
		return ""
	}
	for i, factor := range c.Args {
		if unit := termUnit(c.Args[1-i]); unit != "" && (unit != "DAY" && unit != "WEEK" || isInteger(factor)) {
			return unit
		}
	}
	return ""
}

func isInteger(e syntax.Expr) bool {
	l, ok := e.(*syntax.Literal)
	if !ok || l.Kind != "NUMBER" {
		return false
	}
	_, err := strconv.Atoi(l.Text)
	return err == nil
}
