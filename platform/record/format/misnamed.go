package format

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
)

// AppendFolded appends a field name in lower case and without word separators.
func AppendFolded(dst, name []byte) []byte {
	for _, c := range name {
		switch {
		case c >= 'A' && c <= 'Z':
			dst = append(dst, c+'a'-'A')
		case c != '_' && c != '-' && c != ' ':
			dst = append(dst, c)
		}
	}
	return dst
}

// WarnIfMisnamed is called for a column that is missing from the fields of a writer's schema. It warns if a field that
// has no column differs from the column's name only in case or word separators. warn can be nil.
func WarnIfMisnamed(warn func(string), prefix, column string, columns []schema.Field, fields []string) {
	if warn == nil {
		return
	}
	want, folded := AppendFolded(nil, []byte(column)), []byte(nil)
	for _, field := range fields {
		folded = AppendFolded(folded[:0], []byte(field))
		if bytes.Equal(folded, want) && !slices.ContainsFunc(columns, func(c schema.Field) bool { return c.Name == field }) {
			warn(fmt.Sprintf("column %s%s is not read, because the writer's schema names the field %.80q; rename the column to read it", prefix, column, field))
			return
		}
	}
}
