package jsonsample

import (
	"bytes"
	"strconv"

	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// numbers describes the numbers of a field.
type numbers struct {
	exceedBigInt, exceedDouble bool
	integerDigits, scale       int // the most digits before and after the decimal point
}

// with returns the description with one more JSON number.
func (n numbers) with(text []byte) numbers {
	_, err := strconv.ParseInt(string(text), 10, 64)
	n.exceedBigInt, n.exceedDouble = n.exceedBigInt || err != nil, n.exceedDouble || json.RoundsToDouble(text)
	mantissa, exponent, _ := bytes.Cut(bytes.ToLower(text), []byte("e"))
	shift, _ := strconv.ParseInt(string(exponent), 10, 16) // 0 if there is none, and clamped if it is out of range
	integer, fraction, _ := bytes.Cut(mantissa, []byte("."))
	n.integerDigits = max(n.integerDigits, len(bytes.TrimLeft(integer, "-0"))+int(shift))
	n.scale = max(n.scale, len(fraction)-int(shift))
	return n
}

// exactType returns the first of BIGINT, DOUBLE, DECIMAL and STRING that preserves all the numbers.
func (n numbers) exactType() sqltype.Type {
	switch {
	case !n.exceedBigInt:
		return sqltype.Type{Kind: sqltype.BigInt}
	case !n.exceedDouble:
		return sqltype.Type{Kind: sqltype.Double}
	case n.integerDigits+n.scale <= int128.MaxDigits:
		return sqltype.DecimalOf(int128.MaxDigits, n.scale)
	}
	return sqltype.String()
}
