package database

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
)

// IsTemporal reports whether a type is a date or time, or an array of them. Databases have values outside the range of these
// types, such as infinity and zero dates.
func IsTemporal(t schema.Type) bool {
	for t.Kind == schema.List {
		t = *t.Elem
	}
	return t.Kind == schema.Date32 || t.Kind == schema.Time || t.Kind == schema.DateTime || t.Kind == schema.Timestamp
}

// InForeignKey reports whether a column is a referencing column of one of the keys.
func InForeignKey(keys []ForeignKey, column, quoted string) bool {
	return slices.ContainsFunc(keys, func(k ForeignKey) bool {
		return strings.Contains(k.Columns, quoted) || slices.Contains(strings.Split(k.Columns, ", "), column)
	})
}
