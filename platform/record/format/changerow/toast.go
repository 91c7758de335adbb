package changerow

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// Placeholder is the value that Debezium sends in place of a large (TOASTed) PostgreSQL value that an update
// did not change.
const Placeholder = "__debezium_unavailable_value"

// hstorePlaceholder is the form of Placeholder in an hstore column that is sent as JSON text.
const hstorePlaceholder = `{"` + Placeholder + `":"` + Placeholder + `"}`

// UnavailableReason is the dead-letter reason for a placeholder that cannot be resolved.
const UnavailableReason = "contains Debezium's placeholder for an unchanged TOAST value, and the previous value is unknown; set REPLICA IDENTITY FULL on the source table"

// Toastable returns the indexes of the columns that can contain Placeholder.
func Toastable(s *schema.Schema) (columns []int) {
	for i := range s.Fields {
		if k := s.Fields[i].Type.Kind; k.VarLen() || k == schema.List {
			columns = append(columns, i)
		}
	}
	return columns
}

// Unavailable reports whether a value is Placeholder: as a string or bytes, as the only element of an array,
// or as an integer array of its bytes.
func Unavailable(c *frame.Column, row int) bool {
	switch {
	case c.Null(row):
		return false
	case c.Type.Kind.VarLen():
		value := c.BytesAt(row)
		return string(value) == Placeholder || string(value) == hstorePlaceholder
	case c.Type.Kind != schema.List:
		return false
	}
	from, to := c.Span(row)
	elements := &c.Children[0]
	if to-from == 1 {
		return Unavailable(elements, from)
	}
	if to-from != len(Placeholder) || !elements.Type.Kind.Integer() {
		return false
	}
	for i := range len(Placeholder) {
		if elements.IntAt(from+i) != int64(Placeholder[i]) {
			return false
		}
	}
	return true
}
