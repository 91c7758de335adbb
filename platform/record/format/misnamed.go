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

// NameCheck finds the columns that a writer's schema has under a similar name. The zero value accepts all names.
type NameCheck struct {
	strict bool
	warn   func(string)
}

// NameCheck returns the check that CheckNames and Warn select.
func (o Options) NameCheck() NameCheck { return NameCheck{o.CheckNames, o.Warn} }

// Missing is called for a column that is missing from the fields of a writer's schema. It fails or warns if a field that has
// no column differs from the column's name only in case or word separators.
func (n NameCheck) Missing(prefix, column string, columns []schema.Field, fields []string) error {
	if !n.strict && n.warn == nil {
		return nil
	}
	want, folded := AppendFolded(nil, []byte(column)), []byte(nil)
	for _, field := range fields {
		folded = AppendFolded(folded[:0], []byte(field))
		if !bytes.Equal(folded, want) || slices.ContainsFunc(columns, func(c schema.Field) bool { return c.Name == field }) {
			continue
		}
		if n.strict {
			return fmt.Errorf("column %s%s is missing, but the writer's schema has the field %.80q; rename the column, or set check_names to false if the fields are unrelated", prefix, column, field)
		}
		n.warn(fmt.Sprintf("column %s%s is not read, because the writer's schema names the field %.80q; rename the column to read it", prefix, column, field))
		break
	}
	return nil
}
