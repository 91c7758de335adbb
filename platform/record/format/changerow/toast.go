package changerow

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Placeholder is the value that Debezium sends in place of a large (TOASTed) PostgreSQL value that an update
// did not change.
const Placeholder = "__debezium_unavailable_value"

// Other forms of Placeholder in a string. Arrays and maps occur as JSON text if their column is declared as a string.
const (
	hstorePlaceholder  = `{"` + Placeholder + `":"` + Placeholder + `"}`
	base64Placeholder  = "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="
	uuidPlaceholder    = "b68a35a7-17ad-35b3-af2a-ae46edb4545a" // the name-based UUID of Placeholder
	numbersPlaceholder = "[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,117,101]"
)

// UnavailableReason is the dead-letter reason for a placeholder that cannot be resolved.
const UnavailableReason = "contains Debezium's placeholder for an unchanged TOAST value, and the previous value is unknown; set REPLICA IDENTITY FULL on the source table"

// Toastable returns the indexes of the columns that can contain Placeholder.
func Toastable(s *schema.Schema) (columns []int) {
	for i := range s.Fields {
		if k := s.Fields[i].Type.Kind; k.VarLen() || k == schema.List || k == schema.Map {
			columns = append(columns, i)
		}
	}
	return columns
}

// Unavailable reports whether a value is Placeholder: as a string or bytes, as the only element of an array or key of a map,
// or as an array with one number per byte.
func Unavailable(c *frame.Column, row int) bool {
	switch kind := c.Type.Kind; {
	case c.Null(row):
		return false
	case kind.VarLen():
		switch string(c.BytesAt(row)) {
		case Placeholder, hstorePlaceholder, base64Placeholder, uuidPlaceholder, numbersPlaceholder,
			`["` + Placeholder + `"]`, `["` + base64Placeholder + `"]`, `["` + uuidPlaceholder + `"]`:
			return true
		}
		return false
	case kind != schema.List && kind != schema.Map:
		return false
	}
	from, to := c.Span(row)
	elements := &c.Children[0]
	if c.Type.Kind == schema.Map {
		return to-from == 1 && Unavailable(&elements.Children[0], from)
	}
	if to-from == 1 {
		return Unavailable(elements, from)
	}
	if to-from != len(Placeholder) {
		return false
	}
	for i := range len(Placeholder) {
		if !encodesByte(elements, from+i, int64(Placeholder[i])) {
			return false
		}
	}
	return true
}

// encodesByte reports whether an array element was decoded from the number n.
func encodesByte(c *frame.Column, i int, n int64) bool {
	switch kind := c.Type.Kind; {
	case kind.Integer(), kind == schema.Date32:
		return c.IntAt(i) == n
	case kind == schema.Time, kind == schema.DateTime, kind == schema.Timestamp: // microseconds or milliseconds
		return c.IntAt(i) == n || c.IntAt(i) == 1000*n
	case kind == schema.Float32, kind == schema.Float64:
		return c.FloatAt(i) == float64(n)
	case kind == schema.Decimal:
		scaled, ok := int128.Of(n).Rescale(0, c.Type.Scale)
		return ok && scaled == sqlvalue.DecimalAt(c, i)
	case kind == schema.Binary:
		return len(c.BytesAt(i)) == 1 && int64(c.BytesAt(i)[0]) == n
	case kind == schema.Struct: // VariableScaleDecimal, whose last field is the unscaled value
		return len(c.Children) == 2 && c.Children[1].Type.Kind == schema.Binary && encodesByte(&c.Children[1], i, n)
	}
	return false
}
