package expr

import (
	"math"

	"github.com/weirstream/weir/platform/record/sqltype"
)

const (
	// maxTimeMicros is the range of a strict result: about 285,000 years around 1970, which is just below that of an int64.
	maxTimeMicros = 9e18
	// maxUncheckedMicros is the longest constant that is added unchecked, about 3,000 years. It cannot make such a time wrap around,
	// and a check would keep the optimizer from moving the bounds of interval joins.
	maxUncheckedMicros = 1e17
	microsPerMonth     = microsPerDay * 365.2425 / 12
)

// shiftOperands returns the indexes of the time and the amount in ADD INTERVAL or TIMESTAMPADD, and the microseconds per unit.
func (n *Node) shiftOperands() (time, amount int, unit float64) {
	switch {
	case n.Name == "TIMESTAMPADD":
		u, _ := ParseUnit(n.Args[0].Value.Text) // checked when it was bound
		return 2, 1, float64(micros[u]) + float64(months[u])*microsPerMonth
	case n.Args[1].Type.Kind == sqltype.Months:
		return 0, 1, microsPerMonth
	}
	return 0, 1, 1
}

func (n *Node) shiftCanOverflow() bool {
	_, amount, unit := n.shiftOperands()
	by := n.Args[amount]
	if by.Op == OpCall && by.Name == "NEGATE" { // a subtraction
		by = by.Args[0]
	}
	constant := by.Value
	return constant == nil || math.Abs(float64(constant.Int)*unit) > maxUncheckedMicros
}

// shiftsFit is allValid for ADD INTERVAL and TIMESTAMPADD.
func shiftsFit(n *Node, rows []int32, a []*Vector) bool {
	time, amount, unit := n.shiftOperands()
	from := math.Ldexp(1, magnitudeBits(a[time].Ints, rows))
	if n.Type.Kind == sqltype.Date {
		from *= microsPerDay
	}
	return from+math.Ldexp(unit, magnitudeBits(a[amount].Ints, rows)) <= maxTimeMicros
}

func checkShift(e *Eval, u *unit, i int32, a []*Vector) {
	time, amount, unit := u.node.shiftOperands()
	from, by := float64(a[time].Ints[i]), float64(a[amount].Ints[i])*unit
	if u.node.Type.Kind == sqltype.Date {
		from *= microsPerDay
	}
	if max(math.Abs(by), math.Abs(from+by)) > maxTimeMicros {
		e.fail(i, "date or time out of range: the result does not fit in %s", u.node.Type.Plain())
	}
}
