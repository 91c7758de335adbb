// Package scalar reads and writes single values as text, as JSON, CSV and record keys contain them. It allocates nothing.
// The text of exact numbers is defined by package sqlvalue.
package scalar

import (
	"bytes"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Problem is the reason why a text is not a value of the requested type. It is empty after a success.
type Problem = sqlvalue.Problem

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
		return sqlvalue.AppendDecimal(dst, sqlvalue.DecimalAt(c, row), c.Type.Scale)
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

// AppendKeyText is AppendText for a value that identifies a row. Equal values have equal texts, so a negative zero is 0.
func AppendKeyText(dst []byte, c *frame.Column, row int) []byte {
	if kind := c.Type.Kind; (kind == schema.Float32 || kind == schema.Float64) && !c.Null(row) && c.FloatAt(row) == 0 {
		return append(dst, '0')
	}
	return AppendText(dst, c, row)
}
