package aggfunc

import (
	"math/big"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// maxNarrowDigits is the greatest precision for which 128 bits can hold the sum of 10^18 values.
const maxNarrowDigits = 20

// RequiresPrecise reports whether a call can return a wrong result without Call.Precise.
func RequiresPrecise(fn string, argument sqltype.Type) bool {
	wide := argument.Kind == sqltype.Decimal && argument.Precision > maxNarrowDigits
	return fn == "SUM" && wide || fn == "AVG" && (wide || argument.Kind == sqltype.BigInt)
}

// sumDecimals is the sum or mean of decimals. The result is NULL if it exceeds 38 digits.
//
//	count (8) | sum (16) | carry (8, only if precise)
//
// The total is carry × 2^128 + sum, with both parts signed.
type sumDecimals struct {
	column, scale int
	to            sqltype.Type
	mean, precise bool
	overflow      Overflow
}

const carryOffset = valuesBytes + 16

func (s sumDecimals) width() int {
	if s.precise {
		return carryOffset + 8
	}
	return carryOffset
}

func (s sumDecimals) add(r *Rows) error {
	col := &r.Columns[s.column]
	for i, g := range r.Groups {
		row := int(r.Rows[i])
		if col.Null(row) {
			continue
		}
		var v int128.Int
		v.Hi, v.Lo = col.Decimal(row)
		acc, sign := r.Accs[g], r.sign(i)
		if sign < 0 {
			v = v.Neg()
		}
		s.addSum(acc, sign, v)
	}
	return nil
}

// addSum adds the sum of some values.
func (s sumDecimals) addSum(acc []byte, count int64, v int128.Int) {
	bump(acc, count)
	sum, fits := loadWide(acc[valuesBytes:]).Add(v)
	storeWide(acc[valuesBytes:], sum)
	if !fits && s.precise {
		bump(acc[carryOffset:], int64(v.Sign()))
	}
}

func (s sumDecimals) merge(m *merging) error {
	s.addSum(m.into, load(m.from), loadWide(m.from[valuesBytes:]))
	if s.precise {
		bump(m.into[carryOffset:], load(m.from[carryOffset:]))
	}
	return nil
}

func (s sumDecimals) write(acc []byte, _ GroupMaps, _ uint32, out *frame.ColumnBuilder) error {
	if v, ok := s.result(acc); ok && v.Fits(sqltype.MaxPrecision) {
		out.AppendDecimal(v.Hi, v.Lo)
	} else if s.overflow == FailOnOverflow && load(acc) > 0 {
		return overflowError(out.Type())
	} else {
		out.AppendNull()
	}
	return nil
}

func (s sumDecimals) result(acc []byte) (int128.Int, bool) {
	n, sum := load(acc), loadWide(acc[valuesBytes:])
	var carry int64
	if s.precise {
		carry = load(acc[carryOffset:])
	}
	switch {
	case n <= 0 || !s.mean:
		return sum, n > 0 && carry == 0
	case carry == 0:
		return sum.DivRound(int128.Of(n), s.to.Scale-s.scale)
	}
	total := big.NewInt(carry)
	return int128.DivBig(total.Lsh(total, 128).Add(total, sum.Big()), big.NewInt(n), s.to.Scale-s.scale)
}

// meanOfBigInts is the mean of BIGINT values, which is truncated unless the result is a DOUBLE. Its sum has 128 bits.
type meanOfBigInts struct{ column int }

func (meanOfBigInts) width() int { return valuesBytes + 16 }

func (m meanOfBigInts) add(r *Rows) error {
	col := &r.Columns[m.column]
	values := col.Int64s()
	for i, g := range r.Groups {
		row := int(r.Rows[i])
		if col.Null(row) {
			continue
		}
		v, acc, sign := int128.Of(values[row]), r.Accs[g], r.sign(i)
		if sign < 0 {
			v = v.Neg()
		}
		bump(acc, sign)
		sum, _ := loadWide(acc[valuesBytes:]).Add(v)
		storeWide(acc[valuesBytes:], sum)
	}
	return nil
}

func (meanOfBigInts) merge(m *merging) error { return sumDecimals{}.merge(m) }

func (meanOfBigInts) write(acc []byte, _ GroupMaps, _ uint32, out *frame.ColumnBuilder) error {
	switch n, sum := load(acc), loadWide(acc[valuesBytes:]); {
	case n <= 0:
		out.AppendNull()
	case out.Type().Kind == schema.Float64:
		out.AppendFloat64(sum.Float(0) / float64(n))
	case sum == int128.Of(int64(sum.Lo)):
		out.AppendInt64(int64(sum.Lo) / n)
	default:
		mean, _ := sum.QuoRem(int128.Of(n))
		out.AppendInt64(int64(mean.Lo))
	}
	return nil
}
