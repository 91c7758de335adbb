package expr

import (
	"math"
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
)

const (
	secondsPerYear = 365.25 * 24 * 3600
	// minWrapYears is just below the 68 years that an INT can count in seconds.
	minWrapYears = 60
)

var narrowIntegerLimits = map[sqltype.Kind]float64{sqltype.TinyInt: math.MaxInt8, sqltype.SmallInt: math.MaxInt16, sqltype.Int: math.MaxInt32}

// WrapsWithClock reports whether an integer in the expression grows so fast with the current time that it wraps around,
// as milliseconds in an INT do after 25 days. Such an expression is not monotonic.
func (n *Node) WrapsWithClock() bool {
	limit, narrow := narrowIntegerLimits[n.Type.Kind]
	wraps := n.Op == OpCall && (n.Name == "*" || n.Name == castName || n.Name == tryCastName)
	return narrow && wraps && n.clockRate()*secondsPerYear*minWrapYears > limit || slices.ContainsFunc(n.Args, (*Node).WrapsWithClock)
}

// clockRate estimates how much a value changes per second. Times and intervals are measured in seconds.
func (n *Node) clockRate() (rate float64) {
	if n.isClock() {
		return 1
	}
	for _, a := range n.Args {
		rate = max(rate, a.clockRate())
	}
	if rate == 0 || n.Type.Kind == sqltype.Boolean {
		return 0
	}
	switch n.Name {
	case "*":
		return rate * magnitude(n.Args[0]) * magnitude(n.Args[1])
	case "/":
		return rate / magnitude(n.Args[1])
	case "TO_TIMESTAMP_LTZ":
		return 1
	case "TIMESTAMPDIFF", "EXTRACT":
		unit, _ := ParseUnit(n.Args[0].Value.Text)
		if micros[unit] != 0 {
			return rate * microsPerSecond / float64(micros[unit])
		}
		if months[unit] != 0 {
			return rate * float64(months[Year]) / float64(months[unit]) / secondsPerYear
		}
	}
	return rate
}

// magnitude returns the absolute value of a numeric constant, and 1 for any other expression.
func magnitude(n *Node) float64 {
	switch {
	case n.Op != OpConstant || !n.Type.Kind.Numeric():
		return 1
	case n.Type.Kind.Approximate():
		return math.Abs(n.Value.Real)
	}
	v, _ := rational(n.Type, n.Value).Float64()
	return math.Abs(v)
}

// widenedComparison returns a comparison whose integer arithmetic is done in BIGINT if it would wrap around with the current time.
func (n *Node) widenedComparison() *Node {
	if n.Op != OpCall || !slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, n.Name) || !n.Args[0].Type.Kind.Integer() || !n.Args[1].Type.Kind.Integer() || !n.WrapsWithClock() {
		return n
	}
	return n.withBigIntArguments(n.Type)
}

func (n *Node) withBigIntArguments(result sqltype.Type) *Node {
	out := As(n, result)
	out.Args = slices.Clone(n.Args)
	for i, a := range n.Args {
		if a.Op == OpCall && a.Name == castName && a.Type.Kind == sqltype.BigInt && a.Args[0].Type.Kind.Integer() {
			a = a.Args[0]
		}
		if wide := long.Or(a.Type.Nullable); a.ReadsClock() && slices.Contains([]string{"+", "-", "*", "/", "NEGATE"}, a.Name) {
			out.Args[i] = a.withBigIntArguments(wide)
		} else if cast, err := Cast(a, wide, ""); err == nil {
			out.Args[i] = cast
		}
	}
	return out
}
