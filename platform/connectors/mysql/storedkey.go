package mysql

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// writtenKey returns the literal for a key that the sink has written. Unlike a lookup key, a string is converted as it was
// on insert, even if only the server can parse it as a time.
func (e *encoder) writtenKey(c *frame.Column, row int) []byte {
	if e.column.kind == "year" && !c.Null(row) && isYear2000(e.value(nil, c, row)) {
		return []byte("2000")
	}
	if c.Null(row) || c.Type.Kind != schema.Utf8 {
		return e.key(nil, c, row)
	}
	switch e.column.class {
	case texts, dates, moments, clocks:
		return []byte(text(e.column.storedString(c.StringAt(row))))
	case numbers, truths, floats: // an insert ignores the white space around a number
		return e.numericKey(nil, c.Type.Kind, bytes.TrimSpace(c.BytesAt(row)))
	}
	return e.key(nil, c, row)
}

// isYear2000 reports whether a literal is a string that rounds to zero. A YEAR column stores it as 2000, unless it has four
// characters.
func isYear2000(literal []byte) bool {
	text, quoted := bytes.CutPrefix(bytes.TrimSuffix(literal, []byte("'")), []byte("'"))
	value, err := strconv.ParseFloat(string(bytes.TrimSpace(text)), 64)
	return quoted && err == nil && math.Abs(value) < 0.5 && len(text) != len("0000")
}

// storedString returns the form in which the column stores a string.
func (c *column) storedString(value string) string {
	switch c.kind {
	case "char", "varchar": // white space beyond the length is dropped
		var size int
		_, _ = fmt.Sscanf(c.full, c.kind+"(%d)", &size) // these types always have a length
		if all := []rune(value); len(all) > size && strings.Trim(string(all[size:]), " \t\n\v\f\r") == "" {
			return string(all[:size])
		}
	case "enum": // a number that is not a label selects one by its position
		all := labels(c.full)
		if n, err := strconv.Atoi(value); err == nil && n >= 1 && n <= len(all) && !slices.Contains(all, value) {
			return all[n-1]
		}
	case "set": // members are stored once each, in their declared order
		all, members := labels(c.full), strings.Split(value, ",")
		if bits, err := strconv.ParseUint(strings.TrimLeft(strings.TrimSpace(value), "+"), 10, 64); err == nil && !slices.Contains(all, strings.TrimRight(value, " ")) {
			members = nil // a number that is not a label selects members by its bits
			for i, label := range all {
				if bits>>i&1 == 1 {
					members = append(members, label)
				}
			}
		}
		position := func(member string) int {
			if i := slices.Index(all, member); i >= 0 {
				return i
			}
			return slices.IndexFunc(all, func(label string) bool { return strings.EqualFold(label, mask(member)) })
		}
		slices.SortStableFunc(members, func(a, b string) int { return position(a) - position(b) })
		return strings.Join(slices.Compact(members), ",")
	}
	return value
}

// precision returns how the column rounds values, if it does. at is its index in the sink's schema.
func (c *column) precision(at int) (_ database.Precision, rounds bool) {
	size, scale := c.modifiers()
	p := database.Precision{Column: at, Scale: scale}
	switch {
	case c.class == dates:
		p.IsDate = true
	case c.class == moments, c.class == clocks:
		p.Scale, p.IsTime = size, true
	case c.kind == "float" && size == 0:
		p.FloatBits = 32
	case c.kind == "double" && size == 0:
		p.FloatBits = 64
	case c.class != numbers && c.class != floats && c.class != truths:
		return p, false
	}
	return p, true
}

// modifiers returns the numbers in the column's type, or zeros.
func (c *column) modifiers() (size, scale int) {
	_, modifiers, _ := strings.Cut(c.full, "(")
	_, _ = fmt.Sscanf(modifiers, "%d,%d", &size, &scale) // both are optional
	return size, scale
}

// appendStored appends an expression for the value that the column stores when it is given a literal. The server rounds
// and pads values on insert, but not in comparisons, so a delete would otherwise miss its row.
func (c *column) appendStored(dst, literal []byte) []byte {
	size, scale := c.modifiers()
	if (c.kind == "float" || c.kind == "double") && size > 0 {
		literal = roundFloat(literal, scale)
	}

	switch {
	case c.class == floats:
		return appendFloat(dst, literal)
	case (c.class == numbers && c.kind != "double" || c.class == truths) && bytes.ContainsAny(literal, ".eE"):
		return appendRounded(dst, literal, scale)
	case c.class == truths && literal[0] == '-': // BIT(64) stores the two's complement of an integer
		return fmt.Appendf(dst, "CAST(%s AS UNSIGNED)", literal)
	case c.class == dates:
		return fmt.Appendf(dst, "CAST(%s AS DATE)", literal)
	case c.class == moments:
		return fmt.Appendf(dst, "CAST(%s AS DATETIME(%d))", literal, size)
	case c.class == clocks:
		return fmt.Appendf(dst, "CAST(%s AS TIME(%d))", literal, size)
	case c.kind == "binary":
		return fmt.Appendf(dst, "RPAD(CAST(%[1]s AS BINARY), GREATEST(%[2]d, LENGTH(%[1]s)), x'00')", literal, size)
	}
	return append(dst, literal...)
}

// maxDecimalDigits is the precision of the widest DECIMAL.
const maxDecimalDigits = 65

// appendRounded appends a number as an exact column stores it. The server's ROUND would treat a literal with an exponent as a
// DOUBLE, whose digits can differ.
func appendRounded(dst, literal []byte, scale int) []byte {
	value, ok := new(big.Rat).SetString(string(literal))
	if !ok {
		return append(dst, literal...)
	}
	rounded := value.FloatString(scale)
	if len(rounded) > len("-0.")+maxDecimalDigits { // no column holds it
		return append(dst, null...)
	}
	return append(dst, rounded...)
}

// roundFloat rounds a number as a FLOAT(M,D) or DOUBLE(M,D) column does. The result can differ from that of ROUND.
func roundFloat(literal []byte, scale int) []byte {
	value, err := strconv.ParseFloat(string(literal), 64)
	if err != nil {
		return literal
	}
	whole, factor := math.Floor(value), math.Pow10(scale)
	return number(nil, strconv.AppendFloat(nil, whole+math.RoundToEven((value-whole)*factor)/factor, 'e', -1, 64))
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
