package sqlvalue

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/int128"
)

// DecimalAt returns the unscaled value in a row of a decimal column.
func DecimalAt(c *frame.Column, row int) (v int128.Int) {
	v.Hi, v.Lo = c.Decimal(row)
	return v
}

// DoubleAt returns the DOUBLE that is nearest to the value in a row of a numeric column.
func DoubleAt(c *frame.Column, row int) float64 {
	switch c.Type.Kind {
	case schema.Float32, schema.Float64:
		return c.FloatAt(row)
	case schema.Decimal:
		return DecimalAt(c, row).Float(c.Type.Scale)
	}
	return float64(c.IntAt(row))
}

// OrderedAt maps the values of a column with a fixed width to integers with the order of Compare.
func OrderedAt(c *frame.Column, row int) int128.Int {
	switch c.Type.Kind {
	case schema.Bool:
		if c.Bool(row) {
			return int128.Of(1)
		}
		return int128.Int{}
	case schema.Decimal:
		return DecimalAt(c, row)
	case schema.Float32, schema.Float64:
		return int128.Of(OrderedFloat(c.FloatAt(row)))
	}
	return int128.Of(c.IntAt(row))
}

// AppendOrdered appends the canonical value for a result of OrderedAt to a column of the same type.
func AppendOrdered(to *frame.ColumnBuilder, v int128.Int) {
	switch to.Type().Kind {
	case schema.Bool:
		to.AppendBool(v.Lo != 0)
	case schema.Decimal:
		to.AppendDecimal(v.Hi, v.Lo)
	case schema.Float32, schema.Float64:
		AppendFloat(to, FromOrderedFloat(int64(v.Lo)))
	default:
		AppendWrapped(to, int64(v.Lo))
	}
}

// AppendFloat appends a number to a FLOAT or DOUBLE column.
func AppendFloat(to *frame.ColumnBuilder, v float64) {
	if to.Type().Kind == schema.Float32 {
		to.AppendFloat32(float32(v))
		return
	}
	to.AppendFloat64(v)
}

// AppendWrapped appends the low bits of v to a column of integers, dates or times.
func AppendWrapped(to *frame.ColumnBuilder, v int64) {
	switch to.Type().Kind.Width() {
	case 8:
		to.AppendInt64(v)
	case 4:
		to.AppendInt32(int32(v))
	case 2:
		to.AppendInt16(int16(v))
	default:
		to.AppendInt8(int8(v))
	}
}
