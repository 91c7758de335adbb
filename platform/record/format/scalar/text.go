package scalar

import (
	"bytes"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/int128"
)

// AppendText writes a value that is no list, struct or map as plain text, as CSV
// fields and record keys have it. Null writes nothing.
func AppendText(dst []byte, c *frame.Column, row int) []byte {
	if c.Null(row) {
		return dst
	}
	switch c.Type.Kind {
	case schema.Bool:
		return strconv.AppendBool(dst, c.Bool(row))
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		return strconv.AppendInt(dst, c.IntAt(row), 10)
	case schema.Float32:
		return strconv.AppendFloat(dst, c.FloatAt(row), 'g', -1, 32)
	case schema.Float64:
		return strconv.AppendFloat(dst, c.FloatAt(row), 'g', -1, 64)
	case schema.Decimal:
		hi, lo := c.Decimal(row)
		return AppendDecimal(dst, int128.Int{Hi: hi, Lo: lo}, c.Type.Scale)
	case schema.Date32:
		return AppendDate(dst, c.IntAt(row))
	case schema.Timestamp:
		return AppendTime(dst, c.IntAt(row))
	case schema.DateTime:
		return AppendDateTime(dst, c.IntAt(row))
	case schema.Time:
		return AppendClock(dst, c.IntAt(row))
	default:
		return append(dst, c.BytesAt(row)...)
	}
}

// ParseBool parses true or false, ignoring case.
func ParseBool(text []byte) (value, ok bool) {
	value = bytes.EqualFold(text, []byte("true"))
	return value, value || bytes.EqualFold(text, []byte("false"))
}

// ScaleTime turns a count of units into microseconds, given as a number's text;
// scale is format.Unit's. What is below a microsecond is cut, as in the text of a time.
func ScaleTime(text []byte, scale int) (int64, Problem) {
	v, p := FloorDecimal(text, intDigits, scale)
	n, ok := v.Int64()
	if p == "" && !ok {
		p = TooLarge
	}
	return n, p
}
