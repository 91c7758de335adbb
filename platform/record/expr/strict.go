package expr

import (
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// As in Flink, an integer that overflows wraps around, a decimal that overflows is NULL, and an invalid date is NULL or a
// nearby date. A call with Node.Strict runs the same kernel, and then fails the rows for which that has happened.

// CheckedTotal is the function that returns the result of an aggregate, given that result, the number of aggregated values, and
// the number that the aggregate requires. It fails if the result is NULL despite enough values, which indicates an overflow.
const CheckedTotal = "CHECKED TOTAL"

func checkedTotal(e *Eval, u *unit, i int32, a []*Vector) {
	if !a[0].Null(i) {
		u.out.copyRow(u.storage, a[0], i)
		return
	}
	if u.null(e, i); !a[1].Null(i) && a[1].Ints[i] >= a[2].Ints[i] {
		e.fail(i, "numeric overflow: the aggregate does not fit in %s", u.node.Type.Plain())
	}
}

// hasStrictForm reports whether Strict can change the result of the node itself. It excludes expressions of the current
// time, which a temporal filter also evaluates for the distant future.
func (n *Node) hasStrictForm() bool {
	if n.Op != OpCall {
		return false
	}
	lenient := false
	switch n.Name {
	case "+", "-", "*", "ROUND":
		lenient = n.Type.Kind.Exact() || n.Type.Kind.Interval()
	case "/":
		divisor := n.Args[1].Value
		lenient = n.Type.Kind == sqltype.Decimal || n.Type.Kind.Integer() && (divisor == nil || divisor.Int == -1)
	case "NEGATE", "ABS":
		lenient = n.Type.Kind.Integer() || n.Type.Kind.Interval()
	case "ADD INTERVAL", "TIMESTAMPADD":
		lenient = n.shiftCanOverflow()
	case "TO_DATE", "TO_TIMESTAMP", "TO_TIMESTAMP_LTZ", "CONVERT_TZ", "UNIX_TIMESTAMP":
		lenient = len(n.Args) > 0
	case "DATE_FORMAT":
		lenient = n.Args[0].Type.Kind.Text()
	case castName, tryCastName:
		lenient = isLenientCast(n.Args[0].Type, n.Type)
		for from, to := range NestedPairs(n.Args[0].Type, n.Type) {
			lenient = lenient || isLenientCast(from, to)
		}
	}
	return lenient && !n.ReadsClock()
}

func isLenientCast(from, to sqltype.Type) bool {
	return canOverflow(from, to) || from.Kind.Text() && to.Kind.Instant()
}

// strictKernel adds the checks of a strict call to its kernel. Casts have their own checks.
func strictKernel(n *Node, lenient kernel) kernel {
	check := checkNumber
	switch {
	case n.Name == "ADD INTERVAL", n.Name == "TIMESTAMPADD":
		check = checkShift
	case !n.Type.Kind.Exact() && !n.Type.Kind.Interval(), n.Args[0].Type.Kind.Text():
		check = checkDate
	}
	var computed []*unit
	return func(e *Eval, u *unit, sel []int32) {
		// The kernel receives finished arguments, because a unit in a branch is otherwise evaluated for each use.
		args, original := u.values(e, sel), u.args
		for i, a := range args {
			if i == len(computed) {
				computed = append(computed, &unit{node: original[i].node, storage: original[i].storage})
			}
			computed[i].out, computed[i].turn = *a, e.turn
		}
		u.args = computed
		defer func() { u.args = original }()
		lenient(e, u, sel)
		e.each(sel, func(i int32) {
			if !slices.ContainsFunc(args, func(a *Vector) bool { return a.Null(i) }) {
				check(e, u, i, args)
			}
		})
	}
}

func checkNumber(e *Eval, u *unit, i int32, a []*Vector) {
	t := &u.node.Type
	if u.out.Null(i) || u.storage == inWides && !u.out.Wides[i].Fits(t.Precision) || u.storage == inInts && exactInteger(u.node.Name, i, a) != int128.Of(u.out.Ints[i]) {
		e.fail(i, "numeric overflow: the result does not fit in %s", t.Plain())
	}
}

// exactInteger computes an operation on integers in 128 bits, which hold every result.
func exactInteger(name string, i int32, a []*Vector) (v int128.Int) {
	x, y := int128.Of(a[0].Ints[i]), int64(0)
	if len(a) > 1 {
		y = a[1].Ints[i]
	}
	switch name {
	case "NEGATE":
		v = x.Neg()
	case "ABS":
		v = x.Abs()
	case "ROUND":
		v = roundWide(x, 0, int(max(-sqltype.MaxPrecision, min(0, y))), 0, true)
	case "/":
		if y != 0 {
			v, _ = x.QuoRem(int128.Of(y))
		}
	default:
		v, _, _ = wide(name[0], x, int128.Of(y), 0, 0, 0)
	}
	return v
}

func checkDate(e *Eval, u *unit, i int32, a []*Vector) {
	name := u.node.Name
	invalid := u.out.Null(i) || u.storage == inInts && u.out.Ints[i] == math.MinInt64
	switch {
	case invalid, u.args[0].storage != inTexts:
	case len(a) == 1 || name == "DATE_FORMAT" || name == "CONVERT_TZ":
		invalid = hasInvalidDay(a[0].Texts[i])
	default:
		t := parsedTime{lenient: name == "TO_DATE" || name == "UNIX_TIMESTAMP"}
		if _, _, ok := t.parse(a[0].Texts[i], a[1].Texts[i]); ok {
			invalid = !dayExists(t.year, t.month, t.day) || t.dayOfYear > 365 && !dayExists(t.year, 2, 29)
		} else {
			invalid = hasInvalidDay(a[0].Texts[i])
		}
	}
	if invalid {
		e.fail(i, "%s: invalid date or time %q", name, clipped(string(appendValue(nil, u.args[0].node.Type, a[0], i))))
	}
}

// hasInvalidDay reports whether a string starts with a date such as 2025-02-30.
func hasInvalidDay(s string) bool {
	year, month, day, ok := dateParts(s)
	return ok && !dayExists(year, month, day)
}

func dayExists(year, month, day int) bool {
	return time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Day() == day
}
