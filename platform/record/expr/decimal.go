package expr

import (
	"math"
	"math/big"
	"math/bits"

	"github.com/weirstream/weir/platform/record/int128"
)

// maxSmallDigits is the largest precision whose values all fit in 63 bits.
const maxSmallDigits = 18

// smallLimit returns the largest unscaled value of a precision that smallSums and smallProducts accept as a result.
func smallLimit(precision int) int64 {
	if precision > maxSmallDigits {
		return math.MaxInt64
	}
	return int64(int128.Pow10(precision).Lo) - 1
}

// within reports whether a value is between -limit and limit.
func within(v int128.Int, limit int64) bool {
	return v.Hi == int64(v.Lo)>>63 && v.Lo+uint64(limit) <= 2*uint64(limit)
}

// smallSums adds or subtracts decimals in 64 bits. It returns false if an operand or a result is too large for that, or
// if the result is rounded.
func smallSums(op byte, u *unit, a, b *Vector, rows []int32) bool {
	t := u.node.Type
	shiftA, shiftB := t.Scale-u.args[0].node.Type.Scale, t.Scale-u.args[1].node.Type.Scale
	if min(shiftA, shiftB) != 0 || max(shiftA, shiftB) > maxSmallDigits {
		return false
	}
	factorA, factorB := int64(int128.Pow10(shiftA).Lo), int64(int128.Pow10(shiftB).Lo)
	limitA, limitB, limit := math.MaxInt64/2/factorA, math.MaxInt64/2/factorB, smallLimit(t.Precision)
	if op == '-' {
		factorB = -factorB
	}
	x, y, out := a.Wides, b.Wides, u.out.Wides
	for _, i := range rows {
		sum := int128.Of(int64(x[i].Lo)*factorA + int64(y[i].Lo)*factorB)
		if !within(x[i], limitA) || !within(y[i], limitB) || !within(sum, limit) {
			return false
		}
		out[i] = sum
	}
	return true
}

// smallProducts multiplies decimals without rescaling. It returns false if an operand or a result exceeds 64 bits.
func smallProducts(u *unit, a, b *Vector, rows []int32) bool {
	x, y, out, limit := a.Wides, b.Wides, u.out.Wides, smallLimit(u.node.Type.Precision)
	for _, i := range rows {
		p, q := int64(x[i].Lo), int64(y[i].Lo)
		hi, lo := bits.Mul64(uint64(p), uint64(q))
		product := int128.Int{Hi: int64(hi) - p>>63&q - q>>63&p, Lo: lo} // corrected for the signs
		if x[i].Hi != p>>63 || y[i].Hi != q>>63 || !within(product, limit) {
			return false
		}
		out[i] = product
	}
	return true
}

// beyond128Bits applies an operator without a limit on intermediate values, and rounds half away from zero. For example, the
// product of two DECIMAL(38, 18) values exceeds 128 bits from 171 on, before it is rounded to six decimal places.
func beyond128Bits(op byte, a, b int128.Int, s1, s2, scale int) (int128.Int, bool) {
	shift := func(v *big.Int, digits int) *big.Int { return v.Mul(v, int128.Pow10(digits).Big()) }
	x, y, divisor := a.Big(), b.Big(), shift(int128.Pow10(s1).Big(), s2)
	switch op {
	case '*':
		x.Mul(x, y)
	case '/':
		x, divisor = shift(x, s2), shift(y, s1)
	case '+':
		x.Add(shift(x, s2), shift(y, s1))
	case '-':
		x.Sub(shift(x, s2), shift(y, s1))
	default:
		x.Rem(shift(x, s2), shift(y, s1))
	}
	sign := x.Sign() * divisor.Sign()
	if _, rest := x.QuoRem(shift(x, scale), divisor, new(big.Int)); rest.Lsh(rest, 1).CmpAbs(divisor) >= 0 {
		x.Add(x, big.NewInt(int64(sign)))
	}
	return int128.FromBig(x)
}

// less returns 1 if a is less than b, and otherwise 0, without branching.
func less(a, b int128.Int) int {
	_, borrow := bits.Sub64(a.Lo, b.Lo, 0)
	_, borrow = bits.Sub64(uint64(a.Hi)^1<<63, uint64(b.Hi)^1<<63, borrow)
	return int(borrow)
}

// firstRows contains the row numbers 0, 1, 2 and so on, for batches of ordinary size.
var firstRows = sequence(4096)

func sequence(n int) []int32 {
	rows := make([]int32, n)
	for i := range rows {
		rows[i] = int32(i)
	}
	return rows
}

// listed returns a selection as a list, which must not be modified.
func (e *Eval) listed(sel []int32) []int32 {
	switch {
	case sel != nil:
		return sel
	case e.rows <= len(firstRows):
		return firstRows[:e.rows]
	}
	return sequence(e.rows)
}
