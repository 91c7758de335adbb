package sqlfile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
)

// unknownType is the native type of a declared column whose table could not be described.
const unknownType = "unknown"

// WithCollations records in their comments how the database compares the declared string columns of the tables that a script
// reads. Line numbers do not change.
//
// previous is the stored script whose state the script continues, or empty. Its keys depend on the collations that it has
// recorded, so a column that had none gets none.
func WithCollations(sql, previous string, describe Describer) string {
	statements, errs := syntax.Parse(sql)
	in := &inference{describe: describe, described: map[string]description{}}
	read, lent := map[string]bool{}, map[string]bool{}
	for _, s := range statements {
		if c, ok := s.(*syntax.Catalog); len(errs) > 0 || ok && in.catalogs.add(c) != nil {
			return sql // the errors are reported when the script is compiled
		}
		if t, ok := s.(*syntax.CreateTable); ok && t.Like != nil {
			lent[last(t.Like)] = true
		}
		for _, name := range syntax.Scans(s) {
			read[name] = true
		}
	}
	var out strings.Builder
	copied, stored := 0, storedTypes(previous)
	for _, s := range statements {
		t, ok := s.(*syntax.CreateTable)
		if !ok || !read[last(t.Name)] && !lent[last(t.Name)] || len(in.described) >= MaxInferredTables {
			continue
		}
		for _, c := range t.Columns {
			native := in.declaredType(t, c, stored)
			if native == "" || native == unknownType && !read[last(t.Name)] { // a table that only lends its columns does not have to exist
				continue
			}
			at, comment := c.To, nativeTypeComment+strings.ReplaceAll(native, "'", "''")
			if c.Comment != "" || strings.HasSuffix(sql[:at], "''") {
				at, comment = at-1, nativeTypeSeparator+comment
			} else {
				comment = " COMMENT '" + comment + "'"
			}
			out.WriteString(sql[copied:at] + comment)
			copied = at
		}
	}
	return out.String() + sql[copied:]
}

// storedTypes returns the native type of each column of a stored script, which is empty for most.
func storedTypes(script string) map[tableColumn]string {
	types := map[tableColumn]string{}
	statements, _ := syntax.Parse(script) // it was accepted before
	for _, s := range statements {
		if t, ok := s.(*syntax.CreateTable); ok {
			for _, c := range t.Columns {
				types[tableColumn{last(t.Name), c.Name.Text}] = nativeTypeOf(c)
			}
		}
	}
	return types
}

// declaredType returns the native type to record for a declared column, or an empty string.
func (in *inference) declaredType(t *syntax.CreateTable, c syntax.ColumnDefinition, stored map[tableColumn]string) string {
	if c.Value != nil || c.Metadata != "" || nativeTypeOf(c) != "" {
		return ""
	}
	if typ, err := scalar.Type(c.Type); err != nil || !typ.Kind.Text() {
		return ""
	}
	was, existed := stored[tableColumn{last(t.Name), c.Name.Text}]
	if catalog, ref := in.catalogs.find(last(t.Name)); catalog != nil {
		t = catalog.define(t, ref, catalog.changes)
	}
	kind, options := describable(t)
	if !readsDatabase(kind) {
		return ""
	}
	if existed && (was == "" || was == unknownType) {
		return was
	}
	d, err := in.describeOnce(kind, options)
	if err != nil {
		return cmp.Or(was, unknownType)
	}
	if d.Columns == nil {
		return ""
	}
	name, names := c.Name.Text, d.Columns.Names()
	if at := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) }); at >= 0 && !slices.Contains(names, name) {
		name = names[at]
	}
	if native := d.NativeTypes[name]; collationOf(native) != (query.Collation{}) {
		return native
	}
	return ""
}

// readsDatabase reports whether a connector reads the tables of a catalog, or their changes.
func readsDatabase(kind string) bool {
	return kind != "" && (isDatabase(kind) || connectors.SourceCapabilities(kind).Replay == connector.ReplaySnapshot)
}
