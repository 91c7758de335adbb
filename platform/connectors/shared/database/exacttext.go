package database

import (
	"regexp"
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

// CanonicalTime returns Storage.Canonical for strings in a date or time column, or nil for another kind. fraction and zone are
// the patterns of the suffixes that the database returns.
func CanonicalTime(kind schema.Kind, fraction, zone string) *regexp.Regexp {
	const date, clock = `\d{4}-\d\d-\d\d`, `([01]\d|2[0-3]):[0-5]\d:[0-5]\d`
	pattern, ok := map[schema.Kind]string{
		schema.Date32: date, schema.Time: clock + fraction,
		schema.DateTime: date + " " + clock + fraction, schema.Timestamp: date + " " + clock + fraction + zone,
	}[kind]
	if !ok {
		return nil
	}
	return regexp.MustCompile(`^"` + pattern + `"$`)
}
