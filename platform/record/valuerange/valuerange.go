// Package valuerange describes the part of a query's filter that a source can use to read less. A range is only a
// hint: the query still applies its filter, so a source can ignore any range.
package valuerange

import (
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/schema"
)

// Range states that the query discards the rows in which a column is NULL or outside Min to Max, inclusive. The column
// contains integers, dates in days or timestamps in microseconds. An open end is math.MinInt64 or math.MaxInt64.
type Range struct {
	Column string `json:"column"`
	Min    int64  `json:"min"`
	Max    int64  `json:"max"`
	// Strings, unless empty, lists the accepted values of a string column. Both ends are then open.
	Strings []string `json:"strings,omitempty"`
}

// maxStrings is the longest list of a range. With more strings, the range accepts all values.
const maxStrings = 32

// Union returns a range of the same column that accepts at least the values of r and those of other.
func (r Range) Union(other Range) Range {
	union := Range{Column: r.Column, Min: min(r.Min, other.Min), Max: max(r.Max, other.Max)}
	if len(r.Strings) > 0 && len(other.Strings) > 0 && len(r.Strings)+len(other.Strings) <= maxStrings {
		union.Strings = slices.Concat(r.Strings, other.Strings)
	}
	return union
}

// Intersection returns a range of the same column that accepts at least the values that both r and other accept.
func (r Range) Intersection(other Range) Range {
	if len(r.Strings) == 0 {
		r.Strings = other.Strings
	}
	return Range{r.Column, max(r.Min, other.Min), min(r.Max, other.Max), r.Strings}
}

// Restricter is a source or a reader that can skip rows outside ranges. Restrict is called before the first read.
type Restricter interface{ Restrict(ranges []Range) }

// IsInteger reports whether a column type is an integer.
func IsInteger(k schema.Kind) bool {
	return k == schema.Int8 || k == schema.Int16 || k == schema.Int32 || k == schema.Int64
}

// Conditions returns SQL conditions for the ranges on integer columns. The quote function returns the quoted name of
// a column, or an empty string unless the column is also an integer in the database, where other types compare
// differently.
func Conditions(ranges []Range, columns *schema.Schema, quote func(column string) string) (conditions []string) {
	for _, r := range ranges {
		at, name := columns.Index(r.Column), quote(r.Column)
		if at < 0 || name == "" || !IsInteger(columns.Fields[at].Type.Kind) {
			continue
		}
		if r.Min != math.MinInt64 {
			conditions = append(conditions, fmt.Sprintf("%s >= %d", name, r.Min))
		}
		if r.Max != math.MaxInt64 {
			conditions = append(conditions, fmt.Sprintf("%s <= %d", name, r.Max))
		}
	}
	return conditions
}
