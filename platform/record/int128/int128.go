// Package int128 implements 128-bit two's complement arithmetic for the unscaled values of
// decimals. Operations report overflow.
package int128

import (
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"
	"strconv"
	"strings"
)

// Int is Hi<<64 | Lo in two's complement.
type Int struct {
	Hi int64  `json:"hi,omitempty"`
	Lo uint64 `json:"lo,omitempty"`
}

// Of widens an int64.
func Of(v int64) Int { return Int{v >> 63, uint64(v)} }

// Load reads a little-endian value.
func Load(b *[16]byte) Int {
	return Int{int64(binary.LittleEndian.Uint64(b[8:])), binary.LittleEndian.Uint64(b[:8])}
}

// Store writes the value for Load.
func (a Int) Store(b *[16]byte) {
	binary.LittleEndian.PutUint64(b[:8], a.Lo)
	binary.LittleEndian.PutUint64(b[8:], uint64(a.Hi))
}

// MaxDigits is the maximum precision of a decimal.
const MaxDigits = 38

// powers are 10^0 to 10^38.
var powers = func() (p [MaxDigits + 1]Int) {
	p[0] = Int{0, 1}
	for i := 1; i < len(p); i++ {
		carry, lo := bits.Mul64(p[i-1].Lo, 10)
		p[i] = Int{p[i-1].Hi*10 + int64(carry), lo}
	}
	return p
}()

// Pow10 returns 10^n for n from 0 to MaxDigits.
func Pow10(n int) Int { return powers[n] }

// bigPow10 returns 10^n for any n that is not negative.
func bigPow10(n int) *big.Int {
	if n >= 0 && n <= MaxDigits {
		return powers[n].Big()
	}
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}

// Sign returns -1, 0 or 1.
func (a Int) Sign() int {
	switch {
	case a.Hi < 0:
		return -1
	case a.Hi == 0 && a.Lo == 0:
		return 0
	}
	return 1
}

// Neg returns -a. The minimum value is returned unchanged.
func (a Int) Neg() Int {
	lo, borrow := bits.Sub64(0, a.Lo, 0)
	return Int{-a.Hi - int64(borrow), lo}
}

// Abs returns the absolute value.
func (a Int) Abs() Int {
	if a.Hi < 0 {
		return a.Neg()
	}
	return a
}

// Cmp compares two values.
func (a Int) Cmp(b Int) int {
	switch {
	case a.Hi < b.Hi:
		return -1
	case a.Hi > b.Hi:
		return 1
	case a.Lo < b.Lo:
		return -1
	case a.Lo > b.Lo:
		return 1
	}
	return 0
}

// Add returns a+b, or false on overflow.
func (a Int) Add(b Int) (Int, bool) {
	lo, carry := bits.Add64(a.Lo, b.Lo, 0)
	hi := a.Hi + b.Hi + int64(carry)
	return Int{hi, lo}, (a.Hi < 0) != (b.Hi < 0) || (hi < 0) == (a.Hi < 0)
}

// Sub returns a-b, or false on overflow.
func (a Int) Sub(b Int) (Int, bool) {
	lo, borrow := bits.Sub64(a.Lo, b.Lo, 0)
	hi := a.Hi - b.Hi - int64(borrow)
	return Int{hi, lo}, (a.Hi < 0) == (b.Hi < 0) || (hi < 0) == (a.Hi < 0)
}

// Mul returns a*b, or false on overflow.
func (a Int) Mul(b Int) (Int, bool) {
	if x, ok := a.Int64(); ok {
		if y, ok := b.Int64(); ok {
			hi, lo := bits.Mul64(uint64(x), uint64(y))
			// The unsigned product, corrected for negative operands.
			return Int{int64(hi) - x>>63&y - y>>63&x, lo}, true
		}
	}
	negative := (a.Hi < 0) != (b.Hi < 0)
	x, y := a.Abs(), b.Abs()
	if x.Hi != 0 && y.Hi != 0 {
		return Int{}, false
	}
	if x.Hi != 0 {
		x, y = y, x
	}
	hi, lo := bits.Mul64(x.Lo, y.Lo)
	over, cross := bits.Mul64(x.Lo, uint64(y.Hi))
	hi, carry := bits.Add64(hi, cross, 0)
	if over != 0 || carry != 0 || hi > math.MaxInt64 {
		return Int{}, false
	}
	out := Int{int64(hi), lo}
	if negative {
		out = out.Neg()
	}
	return out, true
}

// QuoRem returns the quotient, truncated toward zero, and the remainder with the dividend's sign. b
// must not be 0.
func (a Int) QuoRem(b Int) (quotient, remainder Int) {
	x, y := a.Abs(), b.Abs()
	var q, r Int
	switch {
	case y.Hi == 0:
		hi := uint64(x.Hi) / y.Lo
		lo, rest := bits.Div64(uint64(x.Hi)%y.Lo, x.Lo, y.Lo)
		q, r = Int{int64(hi), lo}, Int{0, rest}
	default:
		q, r = x.long(y)
	}
	if (a.Hi < 0) != (b.Hi < 0) {
		q = q.Neg()
	}
	if a.Hi < 0 {
		r = r.Neg()
	}
	return q, r
}

// long divides magnitudes if the divisor has more than 64 bits. The quotient then has fewer than 64, so one estimate from the
// leading bits is off by at most two.
func (a Int) long(b Int) (quotient, remainder Int) {
	shift := bits.LeadingZeros64(uint64(b.Hi))
	top := uint64(b.Hi)<<shift | b.Lo>>(64-shift)
	estimate, _ := bits.Div64(uint64(a.Hi)>>1, uint64(a.Hi)<<63|a.Lo>>1, top)
	estimate >>= 63 - shift
	if estimate > 0 {
		estimate--
	}
	product, _ := Int{0, estimate}.Mul(b)
	rest, _ := a.Sub(product)
	for rest.Cmp(b) >= 0 {
		rest, _ = rest.Sub(b)
		estimate++
	}
	return Int{0, estimate}, rest
}

// DivRound returns a*10^scale / b, rounded half away from zero, or false on overflow. b must not be
// 0.
func (a Int) DivRound(b Int, scale int) (Int, bool) {
	if scale >= 0 && scale <= MaxDigits {
		if scaled, ok := a.Mul(powers[scale]); ok {
			q, r := scaled.QuoRem(b)
			return q.halfUp(r, b)
		}
	}
	return DivBig(a.Big(), b.Big(), scale)
}

func (a Int) halfUp(remainder, divisor Int) (Int, bool) {
	r, d := remainder.Abs(), divisor.Abs()
	if rest, _ := d.Sub(r); r.Cmp(rest) < 0 {
		return a, true
	}
	if (remainder.Hi < 0) != (divisor.Hi < 0) {
		return a.Sub(Int{0, 1})
	}
	return a.Add(Int{0, 1})
}

// DivBig is like DivRound for a dividend that can exceed 128 bits. It overwrites x.
func DivBig(x, y *big.Int, scale int) (Int, bool) {
	negative := x.Sign() != y.Sign()
	x.Mul(x, bigPow10(scale))
	r := new(big.Int)
	x.QuoRem(x, y, r)
	if r.Abs(r).Lsh(r, 1).CmpAbs(y) >= 0 {
		if negative {
			x.Sub(x, big.NewInt(1))
		} else {
			x.Add(x, big.NewInt(1))
		}
	}
	return FromBig(x)
}

// Rescale converts between scales, rounding half away from zero. It returns false on overflow.
func (a Int) Rescale(from, to int) (Int, bool) {
	switch {
	case to == from:
		return a, true
	case to > from:
		if to-from > MaxDigits {
			return a, a.Sign() == 0
		}
		return a.Mul(powers[to-from])
	case from-to > MaxDigits:
		return Int{}, true
	}
	q, r := a.QuoRem(powers[from-to])
	return q.halfUp(r, powers[from-to])
}

// Fits reports whether the value has at most the given number of decimal digits.
func (a Int) Fits(digits int) bool {
	return a.Hi != math.MinInt64 && a.Abs().Cmp(powers[min(digits, MaxDigits)]) < 0
}

// Int64 converts to an int64, or returns false on overflow.
func (a Int) Int64() (int64, bool) {
	v := int64(a.Lo)
	return v, v>>63 == a.Hi
}

// FromFloat returns the unscaled value of a float, rounded to a scale. It returns false on
// overflow.
func FromFloat(v float64, scale int) (Int, bool) {
	digits, ok := new(big.Int).SetString(strings.Replace(strconv.FormatFloat(v, 'f', scale, 64), ".", "", 1), 10)
	if !ok {
		return Int{}, false
	}
	out, ok := FromBig(digits)
	return out, ok && out.Fits(38)
}

// Float returns the nearest float64 for the value at a scale.
func (a Int) Float(scale int) float64 {
	if v, ok := a.Int64(); ok && (scale == 0 || scale <= 22 && v > -(1<<53) && v < 1<<53) {
		return float64(v) / math.Pow10(scale) // both are exact, so the quotient is the nearest
	}
	f, _ := new(big.Rat).SetFrac(a.Big(), bigPow10(scale)).Float64()
	return f
}

// Big converts to a big.Int.
func (a Int) Big() *big.Int {
	m := a.Abs()
	v := new(big.Int).SetUint64(uint64(m.Hi))
	v.Lsh(v, 64).Or(v, new(big.Int).SetUint64(m.Lo))
	if a.Hi < 0 {
		v.Neg(v)
	}
	return v
}

// FromBig converts from a big.Int, or returns false on overflow.
func FromBig(v *big.Int) (Int, bool) {
	if v.BitLen() > 127 {
		return Int{}, false
	}
	m := new(big.Int).Abs(v)
	out := Int{int64(new(big.Int).Rsh(m, 64).Uint64()), new(big.Int).And(m, new(big.Int).SetUint64(math.MaxUint64)).Uint64()}
	if v.Sign() < 0 {
		out = out.Neg()
	}
	return out, true
}
