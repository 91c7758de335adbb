package expr

import (
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

var (
	errFloatRange = errors.New("value out of range for a floating-point number")
	errDomain     = errors.New("input is out of range")
)

// pgNumbers are the arithmetic operators and mathematical functions.
func pgNumbers() map[string]pgFunction {
	out := map[string]pgFunction{
		"NEGATE": {least: 1, most: 1, bind: func(p *pgBinder, a []*Node) *Node {
			if a[0].Type.Kind.Integer() {
				return p.call(PostgresPrefix+"-", p.cast(Integer(0), a[0].Type), a[0])
			}
			return p.call("NEGATE", a[0])
		}},
		"ABS": {least: 1, most: 1,
			bind: func(p *pgBinder, a []*Node) *Node {
				x := p.resolve(a[0], double)
				if x.Type.Kind.Integer() {
					return p.node(sqltype.Of(max(x.Type.Kind, sqltype.SmallInt)), x)
				}
				return p.call("ABS", x)
			},
			run: func(c *pgCall, a []Constant) (Constant, error) {
				return checkedInteger(int128.Of(a[0].Int).Abs(), c.Type)
			}},
		"&": {least: 2, most: 2, bind: bindPgBitwise, run: func(_ *pgCall, a []Constant) (Constant, error) {
			return Constant{Int: a[0].Int & a[1].Int}, nil
		}},
		"SIGN":  pgRounding("SIGN", nil),
		"CEIL":  pgRounding("CEIL", nil),
		"FLOOR": pgRounding("FLOOR", nil),
		"ROUND": pgRounding("ROUND", math.RoundToEven),
		"TRUNC": pgRounding("TRUNCATE", math.Trunc),
		"SQRT":  {least: 1, most: 1, bind: bindPgSqrt, run: pgSqrt},
		"POWER": {least: 2, most: 2, bind: bindInexact, run: func(_ *pgCall, a []Constant) (Constant, error) {
			return checkedFloat(pow(a[0].Real, a[1].Real), a[0].Real != 0, a...)
		}},
	}
	for _, name := range []string{"+", "-", "*", "/", "%"} {
		out[name] = pgFunction{least: 2, most: 3, bind: bindPgArithmetic, run: pgArithmetic(name[0])}
	}
	for name, f := range map[string]func(float64) float64{"EXP": exp, "LN": ln, "LOG": log10, "LOG10": log10, "ASIN": asin, "ACOS": acos} {
		out[name] = pgFunction{least: 1, most: 1, bind: bindInexact, run: func(_ *pgCall, a []Constant) (Constant, error) {
			return checkedFloat(f(a[0].Real), name == "EXP", a...)
		}}
	}
	return out
}

// bindPgArithmetic binds an operator. A third argument is the unit of an interval literal.
func bindPgArithmetic(p *pgBinder, a []*Node) *Node {
	for _, n := range a[:2] {
		if n.Type.Kind.Temporal() || n.Type.Kind.Interval() {
			return p.timeArithmetic(a)
		}
	}
	x, y := p.resolve(a[0], a[1].Type), p.resolve(a[1], a[0].Type)
	switch kx, ky := x.Type.Kind, y.Type.Kind; {
	case !kx.Numeric() || !ky.Numeric(), p.name == "%" && (kx.Approximate() || ky.Approximate()):
		return p.fail("operator does not exist: %s %s %s", pgTypeName(x.Type), p.name, pgTypeName(y.Type))
	case kx.Integer() && ky.Integer():
		return p.node(sqltype.Of(max(kx, ky, sqltype.SmallInt)), x, y)
	case kx == sqltype.Float && ky == sqltype.Float:
		return p.node(x.Type, x, y)
	case kx.Approximate() || ky.Approximate():
		return p.node(double, p.cast(x, double), p.cast(y, double))
	}
	x, y = p.numeric(x), p.numeric(y)
	return p.node(decimalResult(p.name, x.Type, y.Type), x, y)
}

func bindPgBitwise(p *pgBinder, a []*Node) *Node {
	x, y := p.resolve(a[0], a[1].Type), p.resolve(a[1], a[0].Type)
	if !x.Type.Kind.Integer() || !y.Type.Kind.Integer() {
		return p.fail("operator does not exist: %s %s %s", pgTypeName(x.Type), p.name, pgTypeName(y.Type))
	}
	return p.node(sqltype.Of(max(x.Type.Kind, y.Type.Kind, sqltype.SmallInt)), x, y)
}

func pgArithmetic(operator byte) pgKernel {
	return func(c *pgCall, a []Constant) (Constant, error) {
		switch {
		case c.Type.Kind == sqltype.Decimal:
			return decimalArithmetic(operator, c, a)
		case c.Type.Kind.Approximate():
			return floatArithmetic(operator, c.Type, a)
		case a[1].Int == 0 && (operator == '/' || operator == '%'):
			return Constant{}, errDivisionByZero
		}
		x, y := int128.Of(a[0].Int), int128.Of(a[1].Int)
		if operator == '/' {
			q, _ := x.QuoRem(y)
			return checkedInteger(q, c.Type)
		}
		v, _, _ := wide(operator, x, y, 0, 0, 0) // 128 bits hold every result
		return checkedInteger(v, c.Type)
	}
}

func checkedInteger(v int128.Int, t sqltype.Type) (Constant, error) {
	if n, ok := v.Int64(); ok && sqlvalue.FitsInt(n, t.Kind) {
		return Constant{Int: n}, nil
	}
	return Constant{}, fmt.Errorf("%s out of range", pgTypeName(t))
}

func floatArithmetic(operator byte, t sqltype.Type, a []Constant) (Constant, error) {
	x, y := a[0].Real, a[1].Real
	var v float64
	nonzero := false
	switch operator {
	case '+':
		v = x + y
	case '-':
		v = x - y
	case '*':
		v, nonzero = x*y, x != 0 && y != 0
	default:
		if y == 0 && !math.IsNaN(x) {
			return Constant{}, errDivisionByZero
		}
		v, nonzero = x/y, x != 0
	}
	if t.Kind == sqltype.Float {
		v = float64(float32(v))
	}
	return checkedFloat(v, nonzero, a...)
}

// checkedFloat rejects an overflow, an underflow or a NaN that results from finite arguments.
func checkedFloat(v float64, nonzero bool, args ...Constant) (Constant, error) {
	for i := range args {
		if !isFinite(&args[i]) {
			return Constant{Real: v}, nil
		}
	}
	switch {
	case math.IsNaN(v):
		return Constant{}, errDomain
	case math.IsInf(v, 0), v == 0 && nonzero:
		return Constant{}, errFloatRange
	}
	return Constant{Real: v}, nil
}

// bindInexact binds a function in double precision. With only numeric arguments PostgreSQL
// computes more digits than a double has.
func bindInexact(p *pgBinder, a []*Node) *Node {
	decimal, approximate := false, p.name == "ASIN" || p.name == "ACOS"
	for _, n := range a {
		decimal, approximate = decimal || n.Type.Kind == sqltype.Decimal, approximate || n.Type.Kind.Approximate()
	}
	if decimal && !approximate {
		return p.fail("%s is not supported for arguments of type numeric; cast an argument to double precision", p.name)
	}
	return signature(double, double)(p, a)
}

func bindPgSqrt(p *pgBinder, a []*Node) *Node {
	if t := a[0].Type; t.Kind == sqltype.Decimal {
		return p.node(decimalType(sqltype.MaxPrecision, max(quotientScale, t.Scale)), a...)
	}
	return bindInexact(p, a)
}

func pgSqrt(c *pgCall, a []Constant) (Constant, error) {
	if a[0].Real < 0 || a[0].Wide.Sign() < 0 {
		return Constant{}, errors.New("cannot take square root of a negative number")
	}
	if c.Type.Kind == sqltype.Double {
		return Constant{Real: math.Sqrt(a[0].Real)}, nil
	}
	r := rational(c.arg(0), &a[0])
	weight, _ := leadingGroup(r)
	return exactDecimal(squareRoot(r, max(significantDigits-2*weight-1, displayScale(c.arg(0), r))), c.Type)
}

// pgRounding binds a function that PostgreSQL has for numeric and double precision only.
// Without a kernel for doubles, the engine's function is used for both.
func pgRounding(engine string, ofDouble func(float64) float64) pgFunction {
	return pgFunction{least: 1, most: 2,
		bind: func(p *pgBinder, a []*Node) *Node {
			x := a[0]
			switch {
			case len(a) == 2 && (ofDouble == nil || x.Type.Kind.Approximate()): // forms that only Weir has
				return p.call(engine, a...)
			case len(a) == 1 && x.Type.Kind != sqltype.Decimal && ofDouble != nil:
				return p.node(double, p.as(x, double))
			case len(a) == 1 && x.Type.Kind != sqltype.Decimal:
				return p.call(engine, p.as(x, double))
			case ofDouble == nil:
				whole := p.call(engine, p.cast(x, decimalType(x.Type.Precision-x.Type.Scale+1, x.Type.Scale)))
				return p.cast(whole, decimalType(x.Type.Precision-x.Type.Scale+1, 0))
			case len(a) == 1:
				a = append(a, Integer(0))
			}
			x, digits := p.numeric(x), p.as(a[1], integer)
			scale := x.Type.Scale
			if digits.Op == OpConstant {
				scale = int(max(0, min(digits.Value.Int, sqltype.MaxPrecision)))
			}
			return p.node(decimalType(x.Type.Precision-x.Type.Scale+1, scale), x, digits)
		},
		run: func(c *pgCall, a []Constant) (Constant, error) {
			if c.Type.Kind == sqltype.Double {
				return Constant{Real: ofDouble(a[0].Real)}, nil
			}
			digits := int(max(-2*sqltype.MaxPrecision, min(a[1].Int, sqltype.MaxPrecision)))
			return exactDecimal(roundRational(rational(c.arg(0), &a[0]), digits, engine == "ROUND"), c.Type)
		}}
}
