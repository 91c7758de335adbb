package aggfunc

import (
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Unseedable returns the index of the first call whose accumulator cannot be derived from its result, or -1. The input
// must be append-only, because a retraction requires the number of values in a sum.
func (s *Set) Unseedable() int {
	for i := range s.calls {
		ok := false
		switch f := s.calls[i].function.(type) {
		case countRows, countValues, quickExtreme:
			ok = true
		case sumInts:
			ok = !f.mean
		case sumFloats:
			ok = !f.mean
		case sumDecimals:
			ok = !f.mean && f.scale == f.to.Scale
		}
		if !ok || s.calls[i].once {
			return i
		}
	}
	return -1
}

// Seed returns an accumulator whose results are those in a row of columns of the types in Results. It requires that
// Unseedable returns -1.
func (s *Set) Seed(results []frame.Column, row int) ([]byte, error) {
	acc := make([]byte, s.width)
	store(acc, 1) // without COUNT(*), it only matters that the group has rows
	for i := range s.calls {
		result, part := &results[i], acc[s.calls[i].offset:]
		if result.Null(row) {
			continue
		}
		switch f := s.calls[i].function.(type) {
		case countRows, countValues:
			if result.IntAt(row) < 0 {
				return nil, fmt.Errorf("column %s: invalid count %d: a count must not be negative", s.Results[i].Name, result.IntAt(row))
			}
			store(part, result.IntAt(row))
		case quickExtreme:
			f.take(part, sqlvalue.OrderedAt(result, row))
		case sumInts:
			store(part, 1)
			store(part[valuesBytes:], result.IntAt(row))
		case sumFloats:
			store(part, 1)
			store(part[valuesBytes:], int64(math.Float64bits(result.FloatAt(row))))
		case sumDecimals:
			var sum int128.Int
			sum.Hi, sum.Lo = result.Decimal(row)
			store(part, 1)
			storeWide(part[valuesBytes:], sum)
		}
	}
	if Count(acc) == 0 {
		return nil, errors.New("cannot set COUNT(*) to 0; delete the key instead")
	}
	return acc, nil
}
