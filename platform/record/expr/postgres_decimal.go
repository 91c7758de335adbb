package expr

import (
	"errors"
	"math/big"
	"slices"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// PostgreSQL chooses the scale of a quotient per value, while a DECIMAL has one scale. Such
// results are rounded as PostgreSQL rounds them and stored at a scale that holds most of them.
const (
	// PostgresVariableScale is the lowest scale whose trailing zeros are not significant.
	PostgresVariableScale = 20
	quotientScale         = 24
	// significantDigits is the minimum that PostgreSQL computes for an inexact numeric result.
	significantDigits = 16
)

var (
	errDivisionByZero  = errors.New("division by zero")
	errNumericOverflow = errors.New("numeric field overflow")
	errNumericDigits   = errors.New("the exact numeric result requires more than 38 digits; cast the operands to double precision")
)

func decimalType(integerDigits, scale int) sqltype.Type {
	return sqltype.DecimalOf(max(1, min(sqltype.MaxPrecision, integerDigits+scale)), scale)
}

func powerOfTen(n int) *big.Rat {
	r := new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(n, -n))), nil))
	if n < 0 {
		r.Inv(r)
	}
	return r
}

// rational returns the value of an integer or a decimal.
func rational(t sqltype.Type, v *Constant) *big.Rat {
	if t.Kind != sqltype.Decimal {
		return new(big.Rat).SetInt64(v.Int)
	}
	return new(big.Rat).SetFrac(v.Wide.Big(), int128.Pow10(t.Scale).Big())
}

// roundRational rounds to a scale: half away from zero, or toward zero.
func roundRational(r *big.Rat, scale int, nearest bool) *big.Rat {
	unit := powerOfTen(scale)
	scaled := new(big.Rat).Mul(r, unit)
	if nearest {
		scaled.Add(scaled, big.NewRat(int64(r.Sign()), 2))
	}
	scaled.SetInt(new(big.Int).Quo(scaled.Num(), scaled.Denom()))
	return scaled.Quo(scaled, unit)
}

// exactDecimal stores a number in a DECIMAL, or fails if that would change it.
func exactDecimal(r *big.Rat, t sqltype.Type) (Constant, error) {
	scaled := new(big.Rat).Mul(r, powerOfTen(t.Scale))
	if v, ok := int128.FromBig(scaled.Num()); ok && scaled.IsInt() && v.Fits(t.Precision) {
		return Constant{Wide: v}, nil
	}
	return Constant{}, errNumericDigits
}

// displayScale estimates the scale that PostgreSQL has for a value.
func displayScale(t sqltype.Type, r *big.Rat) int {
	if t.Scale < PostgresVariableScale {
		return t.Scale
	}
	n, _ := r.FloatPrec()
	return n
}

// leadingGroup returns the weight and the value of the first base-10000 digit of a number.
func leadingGroup(r *big.Rat) (weight int, digit int64) {
	if r.Sign() == 0 {
		return 0, 0
	}
	base, unit := big.NewRat(10_000, 1), big.NewRat(1, 1)
	r = new(big.Rat).Abs(r)
	for ; r.Cmp(base) >= 0; weight++ {
		r.Quo(r, base)
	}
	for ; r.Cmp(unit) < 0; weight-- {
		r.Mul(r, base)
	}
	return weight, new(big.Int).Quo(r.Num(), r.Denom()).Int64()
}

// quotient divides as PostgreSQL does and returns the scale of the result, which is at least minScale.
func quotient(x, y *big.Rat, minScale int) (*big.Rat, int) {
	weightX, firstX := leadingGroup(x)
	weightY, firstY := leadingGroup(y)
	weight := weightX - weightY
	if firstX <= firstY {
		weight--
	}
	scale := max(significantDigits-4*weight, minScale)
	return roundRational(new(big.Rat).Quo(x, y), scale, true), scale
}

// squareRoot returns the root of a non-negative number, rounded to a scale.
func squareRoot(r *big.Rat, scale int) *big.Rat {
	scaled := new(big.Rat).Mul(r, powerOfTen(2*(scale+1)))
	root := new(big.Rat).SetInt(new(big.Int).Sqrt(new(big.Int).Quo(scaled.Num(), scaled.Denom())))
	return roundRational(root.Quo(root, powerOfTen(scale+1)), scale, true)
}

func decimalResult(operator string, x, y sqltype.Type) sqltype.Type {
	digitsX, digitsY := x.Precision-x.Scale, y.Precision-y.Scale
	switch operator {
	case "*":
		return decimalType(digitsX+digitsY, min(x.Scale+y.Scale, max(quotientScale, x.Scale, y.Scale)))
	case "/":
		return decimalType(digitsX+y.Scale, max(quotientScale, x.Scale, y.Scale))
	}
	return decimalType(max(digitsX, digitsY)+1, max(x.Scale, y.Scale))
}

func decimalArithmetic(operator byte, c *pgCall, a []Constant) (Constant, error) {
	tx, ty := c.arg(0), c.arg(1)
	if a[1].Wide.Sign() == 0 && (operator == '/' || operator == '%') {
		return Constant{}, errDivisionByZero
	}
	if operator != '/' && (operator != '*' || tx.Scale+ty.Scale == c.Type.Scale) {
		if v, ok, _ := wide(operator, a[0].Wide, a[1].Wide, tx.Scale, ty.Scale, c.Type.Scale); ok && v.Fits(c.Type.Precision) {
			return Constant{Wide: v}, nil
		}
		return Constant{}, errNumericDigits
	}
	x, y := rational(tx, &a[0]), rational(ty, &a[1])
	if operator == '*' {
		return exactDecimal(x.Mul(x, y), c.Type)
	}
	q, _ := quotient(x, y, max(displayScale(tx, x), displayScale(ty, y)))
	return exactDecimal(q, c.Type)
}

// pgAggregates turn the engine's aggregates into PostgreSQL's: SUMMAND and SQUARE prepare the
// input, the others compute the result from COUNT and SUM.
func pgAggregates() map[string]pgFunction {
	return map[string]pgFunction{
		"SUMMAND": {least: 1, most: 1, bind: func(p *pgBinder, a []*Node) *Node {
			switch kind := a[0].Type.Kind; {
			case kind == sqltype.BigInt:
				return p.numeric(a[0])
			case kind.Integer():
				return p.cast(a[0], long)
			case !kind.Numeric():
				return p.fail("sum requires a numeric argument, got %s", pgTypeName(a[0].Type))
			}
			return a[0]
		}},
		"WIDEN": {least: 1, most: 1, bind: func(p *pgBinder, a []*Node) *Node { return p.widen(a[0]) }},
		"SQUARE": {least: 1, most: 1, bind: func(p *pgBinder, a []*Node) *Node {
			x := p.widen(a[0])
			if x.Type.Kind == sqltype.Double { // the engine's own aggregate is used
				return x
			}
			return p.call(PostgresPrefix+"*", x, x)
		}},
		// SUM(sum, count) detects an overflow, for which the engine's sum is NULL.
		"SUM": {least: 2, most: 2, nulls: true,
			bind: func(p *pgBinder, a []*Node) *Node { return p.node(a[0].Type, a...) },
			run: func(_ *pgCall, a []Constant) (Constant, error) {
				if a[0].Null && a[1].Int > 0 {
					return Constant{}, errNumericDigits
				}
				return a[0], nil
			}},
		// NON-FINITE keeps NaN and the infinities, and turns other values into NULL.
		"NON-FINITE": {least: 1, most: 1,
			bind: func(p *pgBinder, a []*Node) *Node {
				if !a[0].Type.Kind.Approximate() {
					return NullOf(double)
				}
				return p.node(a[0].Type, a...)
			},
			run: func(_ *pgCall, a []Constant) (Constant, error) {
				return Constant{Real: a[0].Real, Null: isFinite(&a[0])}, nil
			}},
		// CHECK OVERFLOW(result, number of non-finite inputs) fails if finite inputs have a non-finite result.
		"CHECK OVERFLOW": {least: 2, most: 2,
			bind: func(p *pgBinder, a []*Node) *Node {
				if !a[0].Type.Kind.Approximate() {
					return a[0]
				}
				return p.node(a[0].Type, a...)
			},
			run: func(_ *pgCall, a []Constant) (Constant, error) {
				if !isFinite(&a[0]) && a[1].Int == 0 {
					return Constant{}, errFloatRange
				}
				return a[0], nil
			}},
		"AVG": {least: 2, most: 2,
			bind: func(p *pgBinder, a []*Node) *Node {
				count := p.call("NULLIF", a[1], Integer(0))
				if a[0].Type.Kind == sqltype.Double {
					return p.call(PostgresPrefix+"/", a[0], count)
				}
				return p.node(decimalType(sqltype.MaxPrecision, max(PostgresVariableScale, a[0].Type.Scale)), a[0], p.numeric(count))
			},
			run: func(c *pgCall, a []Constant) (Constant, error) { return decimalArithmetic('/', c, a) }},
		"SORT ARRAY": {least: 1, most: 1,
			bind: func(p *pgBinder, a []*Node) *Node { return p.node(a[0].Type, a...) },
			run: func(c *pgCall, a []Constant) (Constant, error) {
				sorted := slices.Clone(a[0].Parts)
				slices.SortFunc(sorted, func(x, y Constant) int { return pgOrder(*c.Type.Elem, &x, &y) })
				return Constant{Parts: sorted}, nil
			}},
		// STRING_AGG OF ARRAY(values, delimiter) is NULL if all values are NULL.
		"STRING_AGG OF ARRAY": {least: 2, most: 2,
			bind: func(p *pgBinder, a []*Node) *Node {
				if !a[0].Type.Elem.Kind.Text() {
					return p.fail("string_agg requires an argument of type text, got %s", pgTypeName(*a[0].Type.Elem))
				}
				joined := p.call(PostgresPrefix+"ARRAY_TO_STRING", a[0], p.call(PostgresPrefix+"COALESCE", p.as(a[1], text), Text("")))
				return p.call(PostgresPrefix+"CASE", p.call("IS NOT NULL", p.call("ARRAY_MAX", a[0])), joined, NullOf(text))
			}},
		"VAR_POP": pgVariance(0, false), "VAR_SAMP": pgVariance(1, false), "STDDEV_POP": pgVariance(0, true), "STDDEV_SAMP": pgVariance(1, true),
	}
}

// widen converts a number to numeric or double precision.
func (p *pgBinder) widen(n *Node) *Node {
	switch {
	case n.Type.Kind.Approximate():
		return p.cast(n, double)
	case !n.Type.Kind.Numeric():
		return p.fail("the aggregate requires a numeric argument, got %s", pgTypeName(n.Type))
	}
	return p.numeric(n)
}

// pgVariance takes the sum, the sum of squares, the count and the engine's floating-point result.
// The correction is 1 for a sample and 0 for a population.
func pgVariance(correction int64, root bool) pgFunction {
	return pgFunction{least: 4, most: 4,
		bind: func(p *pgBinder, a []*Node) *Node {
			if a[0].Type.Kind == sqltype.Double {
				return a[3]
			}
			return p.node(decimalType(sqltype.MaxPrecision, PostgresVariableScale), a[:3]...)
		},
		run: func(c *pgCall, a []Constant) (Constant, error) {
			if a[2].Int <= correction {
				return Constant{Null: true}, nil
			}
			sum, squares, n := rational(c.arg(0), &a[0]), rational(c.arg(1), &a[1]), big.NewRat(a[2].Int, 1)
			minScale := 2 * displayScale(c.arg(0), sum)
			numerator := squares.Sub(squares.Mul(squares, n), sum.Mul(sum, sum))
			result, scale := quotient(numerator, n.Mul(n, big.NewRat(a[2].Int-correction, 1)), minScale)
			if root {
				result = squareRoot(result, scale)
			}
			return exactDecimal(result, c.Type)
		}}
}
