package expr

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Series returns the rows of GENERATE_SERIES as an array. Its arguments are the start, the stop, the step, and the unit of
// the step as in pgShift.
const Series = PostgresPrefix + "SERIES ARRAY"

// MaxSeriesRows limits one call of GENERATE_SERIES, whose rows are held in memory.
const MaxSeriesRows = 200_000

var (
	errSeriesLength = fmt.Errorf("generate_series exceeds the limit of %d rows; use a larger step, or join two series", MaxSeriesRows)
	errSeriesStep   = errors.New("the step of generate_series cannot be zero")
	errBinWidth     = errors.New("date_bin requires a positive interval without months or years")
)

// pgSeries are the functions of evenly spaced values.
func pgSeries() map[string]pgFunction {
	return map[string]pgFunction{
		"SERIES ARRAY": {least: 4, most: 4, bind: bindSeries, run: seriesArray},
		"DATE_BIN": {least: 3, most: 3, bind: bindDateBin, run: func(_ *pgCall, a []Constant) (Constant, error) {
			if a[0].Int <= 0 {
				return Constant{}, errBinWidth
			}
			return checkedTimestamp(a[1].Int - sqlvalue.FloorMod(a[1].Int-a[2].Int, a[0].Int))
		}},
	}
}

// shiftedType returns the type of a timestamp after an interval has been added.
func shiftedType(t sqltype.Type, interval *Node) sqltype.Type {
	if t.Precision = max(t.Precision, 3); interval.Type.Kind == sqltype.Millis && (interval.Op != OpConstant || interval.Value.Int%1000 != 0) {
		t.Precision = max(t.Precision, 6)
	}
	return t
}

func bindDateBin(p *pgBinder, a []*Node) *Node {
	width, times := a[0], p.instants(a[1:]...)
	if width.IsNull() {
		return NullOf(times[0].Type)
	}
	if width.Type.Kind != sqltype.Millis || width.Op == OpConstant && width.Value.Int <= 0 {
		return p.fail("%w", errBinWidth)
	}
	return p.node(shiftedType(times[0].Type, width), width, times[0], times[1])
}

func bindSeries(p *pgBinder, a []*Node) *Node {
	kernel := p.name
	p.name = "GENERATE_SERIES" // for errors
	if a[2].IsNull() && (a[0].Type.Kind.Temporal() || a[1].Type.Kind.Temporal()) {
		a[2] = NullOf(sqltype.Of(sqltype.Millis))
	}
	var element sqltype.Type
	switch {
	case a[2].Type.Kind.Interval():
		copy(a, p.instants(a[:2]...))
		element = shiftedType(a[0].Type, a[2])
	case !slices.ContainsFunc(a[:3], func(n *Node) bool { return !untyped(n) && !n.Type.Kind.Exact() }):
		copy(a, p.unify(a[:3]))
		element = a[0].Type
	}
	if !element.Kind.Exact() && !element.Kind.Instant() {
		return p.fail("generate_series requires integers, decimals, or two timestamps and an interval")
	}
	return p.kernel(kernel, sqltype.Type{Kind: sqltype.Array, Elem: new(element.Or(false))}, a...)
}

func seriesArray(c *pgCall, a []Constant) (out Constant, err error) {
	direction := cmp.Or(cmp.Compare(a[2].Int, 0), a[2].Wide.Sign())
	if direction == 0 {
		return out, errSeriesStep
	}
	next := seriesStep(c, a[2], a[3])
	for v := a[0]; err == nil && !v.Null && sqlvalue.Compare(c.Type.Elem, &v, &a[1]) != direction; v, err = next(v) {
		if len(out.Parts) == MaxSeriesRows {
			return Constant{}, errSeriesLength
		}
		out.Parts = append(out.Parts, v)
	}
	return out, err
}

// seriesStep returns a function that adds the step. Its result is NULL if a number overflows, which ends the series.
func seriesStep(c *pgCall, step, unit Constant) func(Constant) (Constant, error) {
	t := *c.Type.Elem
	shift := &pgCall{Node: &Node{Type: t, Args: c.Args[1:]}, zone: c.zone}
	return func(v Constant) (Constant, error) {
		switch {
		case t.Kind.Instant():
			return pgShift(shift, []Constant{v, step, unit})
		case t.Kind == sqltype.Decimal:
			sum, overflow := exactDecimal(new(big.Rat).Add(rational(t, &v), rational(t, &step)), t)
			sum.Null = overflow != nil
			return sum, nil
		}
		sum := v.Int + step.Int
		return Constant{Int: sum, Null: (sum > v.Int) != (step.Int > 0)}, nil
	}
}
