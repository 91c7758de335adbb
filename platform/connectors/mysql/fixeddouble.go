package mysql

import (
	"fmt"
	"strconv"
	"strings"
)

// A DOUBLE(M,D) column can store a value such as 1.14 as 1.1400000000000001. SELECT rounds it to D digits, whereas the binlog
// and comparisons use the stored value. Weir's rows contain the rounded value.

// fixedScale returns the D of a type such as double(10,2), or -1 if the type has none.
func fixedScale(columnType string) int {
	var size, scale int
	_, modifiers, _ := strings.Cut(columnType, "(")
	if _, err := fmt.Sscanf(modifiers, "%d,%d", &size, &scale); err != nil {
		return -1
	}
	return scale
}

func (c *column) isFixedDouble() bool { return c.kind == "double" && fixedScale(c.full) >= 0 }

// displayed rounds a stored value as SELECT does.
func displayed(value float64, scale int) float64 {
	if scale >= 0 {
		var buffer [64]byte
		value, _ = strconv.ParseFloat(string(strconv.AppendFloat(buffer[:0], value, 'f', scale, 64)), 64) // the text is valid
	}
	return value
}

// storedDouble returns a literal that equals the stored value which SELECT displays as the given number.
func storedDouble(literal []byte, scale int) []byte {
	if value, err := strconv.ParseFloat(string(literal), 64); err != nil || displayed(value, scale) != value {
		return number(nil, literal)
	}
	return roundFloat(literal, scale)
}
