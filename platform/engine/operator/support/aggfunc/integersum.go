package aggfunc

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Overflow selects what happens to a sum that exceeds its type.
type Overflow string

// The ways to handle an overflow. By default, an integer wraps around and a decimal is NULL, as in Flink.
const (
	// MarkOverflow returns expr.OverflowedSum for a BIGINT, which the next operator turns into a row error.
	MarkOverflow Overflow = "mark"
	// FailOnOverflow fails the job. It applies if the state downstream may contain wrapped results.
	FailOnOverflow Overflow = "fail"
)

// SumsBigInts reports whether a call requires MarkOverflow in strict mode.
func SumsBigInts(fn string, argument sqltype.Type) bool {
	return fn == "SUM" && argument.Kind == sqltype.BigInt
}

func overflowError(t *schema.Type) error {
	name, _ := sqltype.FromColumn(*t) // it is a number
	return &native.RowError{Permanent: true, Text: fmt.Sprintf(
		"numeric overflow: a sum does not fit in %s; recompute the pipeline with weir pipeline apply --backfill, which widens or checks its sums", name.Plain())}
}

// sumInts is the sum or the mean of integers.
//
//	count (44 bits), carry (20 bits) | sum (8)
//
// The total is carry × 2^64 + sum, with all parts signed. The carry is zero whenever the total fits in 64 bits, whatever
// the order of the rows. If it reaches maxCarry, it stays there, so that it never returns to zero by wrapping around.
type sumInts struct {
	column   int
	mean     bool
	overflow Overflow
}

const (
	countBits = 44
	maxCarry  = 1<<(63-countBits) - 1
)

// countOf returns the number of values of an accumulator that starts with it.
func countOf(acc []byte) int64 { return load(acc) << (64 - countBits) >> (64 - countBits) }

func carryOf(acc []byte) int64 { return (load(acc) - countOf(acc)) >> countBits }

// addCarry adds to the carry of a sum.
func addCarry(acc []byte, by int64) {
	carry := carryOf(acc)
	if carry != maxCarry {
		carry += by
	}
	if max(carry, -carry, by, -by) >= maxCarry {
		carry = maxCarry
	}
	store(acc, countOf(acc)+carry<<countBits)
}

// addToSum adds the sum of some values, or subtracts it if the sign is -1.
func addToSum(acc []byte, count, v, sign int64) {
	before := load(acc[valuesBytes:])
	after := before + sign*v
	bump(acc, sign*count)
	store(acc[valuesBytes:], after)
	if direction := sign * (v>>63 | 1); after != before && (after < before) == (direction > 0) {
		addCarry(acc, direction)
	}
}

// addSumOf adds another accumulator of sumInts, or subtracts it if the sign is -1.
func addSumOf(into, from []byte, sign int64) {
	addToSum(into, countOf(from), load(from[valuesBytes:]), sign)
	if carry := carryOf(from); carry != 0 {
		addCarry(into, sign*carry)
	}
}

func (sumInts) width() int { return valuesBytes + 8 }

func (s sumInts) add(r *Rows) error {
	col := &r.Columns[s.column]
	if r.Signs == nil && col.Validity == nil && col.Type.Kind == schema.Int64 {
		values := col.Int64s()
		for i, g := range r.Groups {
			acc, v := r.Accs[g][:16], values[r.Rows[i]]
			before := load(acc[8:])
			after := before + v
			store(acc, load(acc)+1)
			if store(acc[8:], after); (before^after)&(v^after) < 0 {
				addCarry(acc, v>>63|1)
			}
		}
		return nil
	}
	for i, g := range r.Groups {
		if row := int(r.Rows[i]); !col.Null(row) {
			addToSum(r.Accs[g], 1, col.IntAt(row), r.sign(i))
		}
	}
	return nil
}

func (sumInts) addSummary(acc []byte, count int64, s *summary) {
	low := int64(s.sum.Lo)
	addToSum(acc, count, low, 1)
	if carry := s.sum.Hi - low>>63; carry != 0 {
		addCarry(acc, carry)
	}
}

func (sumInts) merge(m *merging) error {
	addSumOf(m.into, m.from, 1)
	return nil
}

func (s sumInts) write(acc []byte, _ GroupMaps, _ uint32, out *frame.ColumnBuilder) error {
	n, sum := countOf(acc), load(acc[valuesBytes:])
	switch t := out.Type(); {
	case n <= 0:
		out.AppendNull()
	case s.mean && t.Kind == schema.Float64:
		out.AppendFloat64(float64(sum) / float64(n))
	case s.mean:
		sqlvalue.AppendWrapped(out, sum/n)
	case s.overflow == "" || load(acc) == n && fitsWidth(sum, t.Kind.Width()):
		sqlvalue.AppendWrapped(out, sum)
	case s.overflow == MarkOverflow:
		out.AppendInt64(expr.OverflowedSum)
	default:
		return overflowError(t)
	}
	return nil
}

func fitsWidth(v int64, bytes int) bool {
	unused := (64 - 8*bytes) & 63
	return v<<unused>>unused == v
}
