package aggfunc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// checker is implemented by functions whose result a row can make wrong. It applies to calls with Call.Strict.
type checker interface {
	check(acc []byte, s GroupMaps, group uint32, col *frame.Column, row int, sign int64) verdict
}

// verdict specifies whether a value can be added or retracted.
type verdict uint8

const (
	accepted verdict = iota
	overflows
	neverAdded
)

// Check returns an error if row i cannot be applied to its group. An overflow is permanent if the input is a changelog,
// because a later retraction of the row would subtract a value that was never added.
func (s *Set) Check(r *Rows, i int) *native.RowError {
	g, row, sign := r.Groups[i], int(r.Rows[i]), r.sign(i)
	if Count(r.Accs[g])+sign < 0 {
		return &native.RowError{Text: "received a retraction for a key that has no rows; the input changelog is inconsistent"}
	}
	var problem *native.RowError
	for _, at := range s.strict {
		c := &s.calls[at]
		if r.Columns[c.over].Null(row) {
			continue
		}
		switch c.checker.check(r.Accs[g][c.offset:], r.GroupMaps, g, &r.Columns[c.over], row, sign) {
		case overflows:
			result := &s.Results[at]
			return &native.RowError{Permanent: s.changelog, Text: fmt.Sprintf("%s: the %s of column %s overflows %s; cast the column to a wider type or to decimal upstream",
				result.Name, strings.ToLower(c.of.Fn), c.of.Column, rangeOf(&result.Type))}
		case neverAdded:
			problem = &native.RowError{Text: fmt.Sprintf("%s: received a retraction for a value of column %s that was never added; the input changelog is inconsistent",
				c.of.As, c.of.Column)}
		case accepted:
		}
	}
	return problem
}

func rangeOf(t *schema.Type) string {
	if t.Kind == schema.Decimal {
		return "the 38 digits of a decimal"
	}
	return "int64"
}

// CannotFail reports whether Check would accept all rows, in any order. It can return false although it would.
func (s *Set) CannotFail(r *Rows) bool {
	return r.Signs == nil && !slices.ContainsFunc(s.strict, func(at int) bool {
		c := &s.calls[at]
		switch f := c.function.(type) {
		case sumInts:
			return !f.mean && !f.hasHeadroom(r, c.offset)
		case *keptExtreme:
			return false // only retractions fail
		}
		return true
	})
}

// hasHeadroom reports whether the sums and the values are each less than half of the range of a sum.
func (s sumInts) hasHeadroom(r *Rows, offset int) bool {
	const half = 1 << 62
	col := &r.Columns[s.column]
	var sums, values int64 // the union of the bits of their magnitudes
	for _, acc := range r.Accs {
		sum := load(acc[offset+valuesBytes:])
		sums |= sum ^ sum>>63
	}
	if width := col.Type.Kind.Width(); width < 8 {
		values = 1 << (8*width - 1)
	} else {
		all := col.Int64s()
		for _, row := range r.Rows {
			values |= all[row] ^ all[row]>>63
		}
	}
	return sums < half && values < half/int64(len(r.Rows)+1)
}

func (s sumInts) check(acc []byte, _ GroupMaps, _ uint32, col *frame.Column, row int, sign int64) verdict {
	v := int128.Of(col.IntAt(row))
	if sign < 0 {
		v = v.Neg()
	}
	sum, _ := int128.Of(load(acc[valuesBytes:])).Add(v)
	if _, fits := sum.Int64(); !fits {
		return overflows
	}
	return accepted
}

func (s sumDecimals) check(acc []byte, _ GroupMaps, _ uint32, col *frame.Column, row int, sign int64) verdict {
	var v int128.Int
	if v.Hi, v.Lo = col.Decimal(row); sign < 0 {
		v = v.Neg()
	}
	sum, fits := loadWide(acc[valuesBytes:]).Add(v)
	if !fits || !sum.Fits(sqltype.MaxPrecision) {
		return overflows
	}
	if n := load(acc) + sign; s.mean && n > 0 {
		if mean, fits := sum.DivRound(int128.Of(n), s.to.Scale-s.scale); !fits || !mean.Fits(sqltype.MaxPrecision) {
			return overflows
		}
	}
	return accepted
}

func (e *keptExtreme) check(_ []byte, s GroupMaps, g uint32, col *frame.Column, row int, sign int64) verdict {
	if sign > 0 {
		return accepted
	}
	e.encodeKey(col, row)
	if _, ok := s.Get(g, e.key); !ok {
		return neverAdded
	}
	return accepted
}
