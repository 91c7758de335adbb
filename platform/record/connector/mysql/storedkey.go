package mysql

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// appendStored appends an expression for the value that the column stores when it is given a literal. The server rounds
// and pads values on insert, but not in comparisons, so a delete would otherwise miss its row.
func (c *column) appendStored(dst, literal []byte) []byte {
	var size, scale int
	_, modifiers, _ := strings.Cut(c.full, "(")
	_, _ = fmt.Sscanf(modifiers, "%d,%d", &size, &scale) // both are optional

	switch {
	case c.class == floats:
		return appendFloat(dst, literal)
	case c.class == numbers && c.kind != "double" && bytes.ContainsAny(literal, ".eE"):
		return fmt.Appendf(dst, "ROUND(%s, %d)", literal, scale)
	case c.class == moments:
		return fmt.Appendf(dst, "CAST(%s AS DATETIME(%d))", literal, size)
	case c.class == clocks:
		return fmt.Appendf(dst, "CAST(%s AS TIME(%d))", literal, size)
	case c.kind == "binary":
		return fmt.Appendf(dst, "RPAD(CAST(%[1]s AS BINARY), GREATEST(%[2]d, LENGTH(%[1]s)), x'00')", literal, size)
	}
	return append(dst, literal...)
}

// appendFloat appends the double that equals the FLOAT nearest to a number, or NULL if there is none. The server compares
// a FLOAT column as a double, so the column does not equal 0.1 after it was given 0.1.
func appendFloat(dst, text []byte) []byte {
	value, err := strconv.ParseFloat(string(text), 32)
	if err != nil {
		return append(dst, null...)
	}
	return number(dst, strconv.AppendFloat(nil, value, 'e', -1, 64))
}
