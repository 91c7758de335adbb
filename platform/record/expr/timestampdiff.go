package expr

import (
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// WideDifference is TIMESTAMPDIFF with a BIGINT result. It occurs only in the result of Node.Operands, never in a stored plan.
const WideDifference = "WIDE TIMESTAMPDIFF"

// Operands returns the arguments of a call as they are evaluated. TIMESTAMPDIFF has the type INT, which 25 days in
// milliseconds exceed, so a comparison or a widening cast receives the difference in 64 bits.
func (n *Node) Operands() []*Node {
	switch n.Name {
	case "=", "<>", "<", "<=", ">", ">=":
	case castName, tryCastName:
		if to := n.Type.Kind; to != sqltype.BigInt && !to.Approximate() && !to.Text() {
			return n.Args
		}
	default:
		return n.Args
	}
	args := slices.Clone(n.Args)
	for i, a := range args {
		args[i] = widenDifference(a)
	}
	return args
}

func widenDifference(n *Node) *Node {
	if n.Op != OpCall || n.Name != "TIMESTAMPDIFF" && n.Name != "ABS" {
		return n
	}
	wide := As(n, sqltype.Of(sqltype.BigInt).Or(n.Type.Nullable))
	if n.Name == "TIMESTAMPDIFF" {
		wide.Name = WideDifference
	} else if wide.Args = []*Node{widenDifference(n.Args[0])}; wide.Args[0] == n.Args[0] {
		return n
	}
	return wide
}

func bindDifference(b *binding) (sqltype.Type, error) {
	_, err := b.unit(0)
	for i := 1; i < 3 && err == nil; i++ {
		err = b.moment(i)
	}
	return integer.Or(b.nullable()), err
}

func unitsBetween(e *Eval, u *unit, i int32, a []*Vector) {
	unit, _ := ParseUnit(u.args[0].node.Value.Text)
	from, to := u.endpoints(1, 2, i, a)
	if micros[unit] == 0 {
		u.out.Ints[i] = monthsBetween(from, to) / months[unit]
		return
	}
	n := (to - from) / micros[unit]
	if u.out.Ints[i] = n; n != int64(int32(n)) && u.node.Name != WideDifference {
		e.fail(i, "numeric overflow: the result of TIMESTAMPDIFF (%d) does not fit in INT; use CAST(TIMESTAMPDIFF(…) AS BIGINT)", n)
	}
}

// monthsBetween counts whole months as Flink does: it compares the dates, and subtracts a
// month if the last one ends on the day of to, but later in that day. The time of day is
// compared in the same way when to is before from, so the function is not antisymmetric.
func monthsBetween(from, to int64) int64 {
	fromClock, toClock := sqlvalue.FloorMod(from, microsPerDay), sqlvalue.FloorMod(to, microsPerDay)
	from, to = from-fromClock, to-toClock
	n := monthsBetweenDates(from, to)
	if addMonths(from, n) == to && toClock/microsPerMilli < fromClock/microsPerMilli {
		n--
	}
	return n
}

func monthsBetweenDates(from, to int64) int64 {
	if to < from {
		return -monthsBetweenDates(to, from)
	}
	x, y := wallClock(from), wallClock(to)
	n := int64(y.Year()-x.Year())*12 + int64(y.Month()) - int64(x.Month())
	if addMonths(from, n) > to {
		n--
	}
	return n
}
