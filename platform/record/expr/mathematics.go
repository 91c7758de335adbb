package expr

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

var double = sqltype.Of(sqltype.Double)

// mathematics returns the numeric functions.
func mathematics() []Function {
	return []Function{
		{Name: "ABS", Args: "number", Doc: "Returns the absolute value.", Example: "ABS(-3)", Answer: "3", least: 1, most: 1, bind: bindNumber, run: byRow(absolute)},
		{Name: "SIGN", Args: "number", Doc: "Returns the sign of the number as -1, 0 or 1. The result has the same type as the argument.", Example: "SIGN(-3)", Answer: "-1", least: 1, most: 1, bind: bindNumber, run: byRow(sign)},
		{Name: "MOD", Args: "a, b", Doc: "Returns the remainder of a divided by b, with the sign of a.", Example: "MOD(-7, 3)", Answer: "-1", least: 2, most: 2, bind: bindRemainder, run: arithmetic('%')},
		{Name: "CEIL", Args: "number", Doc: "Rounds up to the nearest integer.", Example: "CEIL(1.2)", Answer: "2", least: 1, most: 2, bind: bindWhole, run: byRow(whole(math.Ceil, 1)), prepare: prepareFloor},
		{Name: "FLOOR", Args: "number", Doc: "Rounds down to the nearest integer.", Example: "FLOOR(-1.2)", Answer: "-2", least: 1, most: 2, bind: bindWhole, run: byRow(whole(math.Floor, -1)), prepare: prepareFloor},
		{Name: "ROUND", Args: "number[, digits]", Doc: "Rounds to the given number of decimal places. Halves are rounded away from zero.", Example: "ROUND(2.345, 2)", Answer: "2.35", least: 1, most: 2, bind: bindRound, run: byRow(round(true))},
		{Name: "TRUNCATE", Args: "number[, digits]", Doc: "Truncates to the given number of decimal places.", Example: "TRUNCATE(2.345, 2)", Answer: "2.34", least: 1, most: 2, bind: bindRound, run: byRow(round(false))},
		real1("SQRT", "Returns the square root, or NaN for a negative number.", "SQRT(9)", "3.0", math.Sqrt),
		real1("EXP", "Returns e raised to the power of the number.", "EXP(0)", "1.0", exp),
		real1("LN", "Returns the natural logarithm.", "LN(1)", "0.0", ln),
		real1("LOG10", "Returns the base-10 logarithm.", "LOG10(1000)", "3.0", log10),
		real1("LOG2", "Returns the base-2 logarithm.", "LOG2(8)", "3.0", log2),
		real1("SIN", "Returns the sine of an angle in radians.", "SIN(0)", "0.0", sin),
		real1("COS", "Returns the cosine of an angle in radians.", "COS(0)", "1.0", cos),
		real1("TAN", "Returns the tangent of an angle in radians.", "TAN(0)", "0.0", tan),
		real1("SINH", "Returns the hyperbolic sine.", "SINH(0)", "0.0", sinh),
		real1("COSH", "Returns the hyperbolic cosine.", "COSH(0)", "1.0", cosh),
		real1("TANH", "Returns the hyperbolic tangent.", "TANH(0)", "0.0", tanh),
		real1("COT", "Returns the cotangent of an angle in radians.", "ROUND(COT(PI() / 4), 9)", "1.0", func(v float64) float64 { return 1 / tan(v) }),
		real1("ASIN", "Returns the arc sine in radians.", "ASIN(0)", "0.0", asin),
		real1("ACOS", "Returns the arc cosine in radians.", "ACOS(1)", "0.0", acos),
		real1("ATAN", "Returns the arc tangent in radians.", "ATAN(0)", "0.0", atan),
		real1("DEGREES", "Converts radians to degrees.", "DEGREES(PI())", "180.0", func(v float64) float64 { return v * (180 / math.Pi) }),
		real1("RADIANS", "Converts degrees to radians.", "RADIANS(0)", "0.0", func(v float64) float64 { return v * (math.Pi / 180) }),
		real2("ATAN2", "y, x", "Returns the arc tangent of y / x in radians.", "ATAN2(0, 1)", "0.0", atan2),
		{Name: "LOG", Args: "[base, ]number", Doc: "Returns the logarithm to the given base, or the natural logarithm if no base is given.", Example: "LOG(2, 8)", Answer: "3.0", least: 1, most: 2, bind: gives(double, double),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				switch v := ln(a[len(a)-1].Reals[i]); {
				case len(a) == 1:
					u.out.Reals[i] = v
				case a[0].Reals[i] == 2:
					u.out.Reals[i] = log2(a[1].Reals[i])
				case a[0].Reals[i] == 10:
					u.out.Reals[i] = log10(a[1].Reals[i])
				default:
					u.out.Reals[i] = v / ln(a[0].Reals[i])
				}
			})},
		{Name: "PI", Doc: "Returns the constant pi.", Example: "ROUND(PI(), 2)", Answer: "3.14", bind: gives(double), run: always(math.Pi)},
		{Name: "E", Doc: "Returns the constant e, the base of the natural logarithm.", Example: "ROUND(E(), 2)", Answer: "2.72", bind: gives(double), run: always(math.E)},
		{Name: "RAND", Args: "[seed]", Doc: "Returns a pseudorandom number from 0 (inclusive) to 1 (exclusive).", Example: "RAND() < 1", Answer: "TRUE", Impure: true, most: 1, bind: gives(double, integer),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Reals[i] = u.chance(a, i).Float64() })},
		{Name: "RAND_INTEGER", Args: "[seed, ]limit", Doc: "Returns a pseudorandom integer from 0 (inclusive) to the limit (exclusive).", Example: "RAND_INTEGER(10) < 10", Answer: "TRUE", Impure: true, least: 1, most: 2, bind: gives(integer, integer),
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				limit := a[len(a)-1].Ints[i]
				if limit < 1 {
					e.fail(i, "RAND_INTEGER requires a positive limit, got %d", limit)
					u.null(e, i)
					return
				}
				u.out.Ints[i] = u.chance(a[:len(a)-1], i).Int64N(limit)
			})},
		{Name: "UUID", Doc: "Returns a random (version 4) UUID.", Example: "CHAR_LENGTH(UUID())", Answer: "36", Impure: true, bind: gives(sqltype.Type{Kind: sqltype.Char, Precision: 36}),
			run: textOf(func(dst []byte, _ *unit, _ int32, _ []*Vector) []byte {
				var b [16]byte
				binary.BigEndian.PutUint64(b[:], rand.Uint64())
				binary.BigEndian.PutUint64(b[8:], rand.Uint64())
				b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80 // version 4
				return fmt.Appendf(dst, "%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
			})},
		{Name: "POWER", Args: "base, exponent", Doc: "Returns the base raised to the power of the exponent.", Example: "POWER(2, 10)", Answer: "1024.0", least: 2, most: 2, bind: gives(double, double),
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Reals[i] = pow(a[0].Reals[i], a[1].Reals[i]) })},
	}
}

func real1(name, doc, example, answer string, f func(float64) float64) Function {
	return Function{Name: name, Args: "number", Doc: doc, Example: example, Answer: answer, least: 1, most: 1, bind: gives(double, double),
		run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Reals[i] = f(a[0].Reals[i]) })}
}

func log2(v float64) float64 { return ln(v) / math.Ln2 }

func real2(name, args, doc, example, answer string, f func(x, y float64) float64) Function {
	return Function{Name: name, Args: args, Doc: doc, Example: example, Answer: answer, least: 2, most: 2, bind: gives(double, double),
		run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) { u.out.Reals[i] = f(a[0].Reals[i], a[1].Reals[i]) })}
}

func always(v float64) kernel {
	return func(_ *Eval, u *unit, _ []int32) {
		u.out.Valid = nil
		repeat(u.out.Reals, v)
	}
}

// chance returns a random number generator, which is deterministic if it has a seed.
func (u *unit) chance(seed []*Vector, i int32) *rand.Rand {
	r, ok := u.memory.(*rand.Rand)
	if !ok {
		first := rand.Uint64()
		if len(seed) > 0 {
			first = uint64(seed[0].Ints[i])
		}
		r = rand.New(rand.NewPCG(first, 0))
		u.memory = r
	}
	return r
}

func bindNumber(b *binding) (sqltype.Type, error) {
	t := b.args[0].Type
	if !t.Kind.Numeric() {
		return t, fmt.Errorf("%s requires a number, got %s", b.name, t.Plain())
	}
	return t, nil
}

func bindRemainder(b *binding) (sqltype.Type, error) {
	b.name = "%"
	return bindArithmetic(b)
}

func absolute(_ *Eval, u *unit, i int32, a []*Vector) {
	switch u.storage {
	case inReals:
		u.out.Reals[i] = math.Abs(a[0].Reals[i])
	case inWides:
		u.out.Wides[i] = a[0].Wides[i].Abs()
	default:
		v := a[0].Ints[i]
		if v < 0 {
			v = -v
		}
		u.out.Ints[i] = sqlvalue.WrapInt(v, u.node.Type.Kind)
	}
}

func sign(_ *Eval, u *unit, i int32, a []*Vector) {
	switch u.storage {
	case inReals:
		v := a[0].Reals[i]
		switch {
		case v > 0:
			v = 1
		case v < 0:
			v = -1
		}
		u.out.Reals[i] = v
	case inWides:
		u.out.Wides[i], _ = int128.Of(int64(a[0].Wides[i].Sign())).Rescale(0, u.node.Type.Scale) // one digit always fits
	default:
		u.out.Ints[i] = int64(int128.Of(a[0].Ints[i]).Sign())
	}
}

// bindWhole binds CEIL and FLOOR. Their result for a decimal has a scale of 0.
func bindWhole(b *binding) (sqltype.Type, error) {
	if b.args[0].Type.Kind.Temporal() {
		return b.unitOfTime()
	}
	if len(b.args) != 1 {
		return b.args[0].Type, fmt.Errorf("%s with a time unit requires a date or time, got %s", b.name, b.args[0].Type.Plain())
	}
	t, err := bindNumber(b)
	if t.Kind == sqltype.Decimal {
		t.Scale = 0
	}
	return t, err
}

func whole(f func(float64) float64, direction int64) rowKernel {
	return func(_ *Eval, u *unit, i int32, a []*Vector) {
		switch u.storage {
		case inReals:
			u.out.Reals[i] = f(a[0].Reals[i])
		case inWides:
			q, r := a[0].Wides[i].QuoRem(int128.Pow10(u.args[0].node.Type.Scale))
			if int64(r.Sign()) == direction {
				q, _ = q.Add(int128.Of(direction)) // at most 38 digits
			}
			u.out.Wides[i] = q
		default:
			u.out.Ints[i] = a[0].Ints[i]
		}
	}
}

// bindRound binds a rounding function. For a decimal, a constant number of digits is the scale of the result. If the
// number varies by row, the result keeps the type.
func bindRound(b *binding) (sqltype.Type, error) {
	t, err := bindNumber(b)
	if err != nil {
		return t, err
	}
	digits := int64(0)
	if len(b.args) == 2 {
		if !b.args[1].Type.Kind.Integer() {
			return t, fmt.Errorf("the number of digits in %s must be an integer, got %s", b.name, b.args[1].Type.Plain())
		}
		if b.args[1].Op != OpConstant {
			return t.Or(b.nullable()), nil
		}
		if digits = b.args[1].Value.Int; b.args[1].Value.Null {
			return t.Null(), nil
		}
	}
	if t.Kind == sqltype.Decimal && digits < int64(t.Scale) {
		scale := int(max(0, min(digits, int64(t.Scale))))
		t.Precision, t.Scale = max(1, min(sqltype.MaxPrecision, t.Precision-t.Scale+1+scale)), scale
	}
	return t, nil
}

func round(nearest bool) rowKernel {
	return func(_ *Eval, u *unit, i int32, a []*Vector) {
		digits := 0
		if len(a) == 2 {
			digits = int(max(-400, min(400, a[1].Ints[i])))
		}
		switch u.storage {
		case inReals:
			u.out.Reals[i] = roundReal(a[0].Reals[i], digits, nearest)
		case inWides:
			u.out.Wides[i] = roundWide(a[0].Wides[i], u.args[0].node.Type.Scale, digits, u.node.Type.Scale, nearest)
		default:
			v := roundWide(int128.Of(a[0].Ints[i]), 0, digits, 0, nearest)
			u.out.Ints[i] = sqlvalue.WrapInt(int64(v.Lo), u.node.Type.Kind)
		}
	}
}

// roundReal rounds the decimal form of a number, so that 2.675 becomes 2.68.
func roundReal(v float64, digits int, nearest bool) float64 {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return v
	}
	written := strconv.FormatFloat(v, 'f', -1, 64)
	_, decimals, _ := strings.Cut(written, ".")
	if len(decimals) <= digits {
		return v
	}
	w, problem := sqlvalue.RoundFloat(v, sqltype.MaxPrecision, len(decimals))
	if problem != "" {
		return v // too many digits for a decimal
	}
	return roundWide(w, len(decimals), digits, max(digits, 0), nearest).Float(max(digits, 0))
}

// roundWide rounds a decimal to digits after or before the point, and converts it to another scale.
func roundWide(v int128.Int, scale, digits, to int, nearest bool) int128.Int {
	if drop := scale - digits; drop > 0 {
		if drop > int128.MaxDigits {
			return int128.Int{}
		}
		unit := int128.Pow10(drop)
		q, r := v.QuoRem(unit)
		if nearest {
			if rest, _ := unit.Sub(r.Abs()); r.Abs().Cmp(rest) >= 0 {
				q, _ = q.Add(int128.Of(int64(v.Sign())))
			}
		}
		v, _ = q.Mul(unit)
	}
	v, _ = v.Rescale(scale, to)
	return v
}
