package sqlfile

import (
	"cmp"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/collation"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// The native types of a declared column whose table could not be described.
const (
	unknownType     = "unknown"
	missingViewType = "unknown, because the view did not exist"
)

func isUnknown(native string) bool { return native == unknownType || native == missingViewType }

// WithCollations records in their comments how a database or a materialized view compares the declared string columns of the
// tables that a script reads. In a script with a local time zone, it also marks the TIMESTAMP columns that store instants, and
// the TIMESTAMP_LTZ columns that do not. It returns the new text, with the same line numbers.
//
// previous is the stored script whose state the script continues, or empty. Its keys depend on the collations that it has
// recorded, so a column that had none gets none.
func WithCollations(script *syntax.Script, previous []syntax.Statement, describe Describer) string {
	return withNativeTypes(script, previous, describe, true)
}

// WithSourceCollations is WithCollations for a local run, which writes to no database.
func WithSourceCollations(script *syntax.Script, describe Describer) string {
	return withNativeTypes(script, nil, describe, false)
}

func withNativeTypes(script *syntax.Script, previous []syntax.Statement, describe Describer, writes bool) string {
	sql, statements := script.Text, script.Statements
	in := &inference{describe: describe, described: map[string]description{}}
	read, lent, written := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, s := range statements {
		if c, ok := s.(*syntax.Catalog); len(script.Errors) > 0 || ok && in.catalogs.add(c) != nil {
			return sql // the errors are reported when the script is compiled
		}
		if t, ok := s.(*syntax.CreateTable); ok && t.Like != nil {
			lent[last(t.Like)] = true
		}
		if insert, ok := s.(*syntax.Insert); ok {
			written[last(insert.Into)] = writes
		}
		for _, name := range syntax.Scans(s) {
			read[name] = true
		}
	}
	var out strings.Builder
	copied, stored, local := 0, storedTypes(previous), hasLocalZone(statements)
	for _, s := range statements {
		t, ok := s.(*syntax.CreateTable)
		if !ok || len(in.described) >= MaxInferredTables {
			continue
		}
		name := last(t.Name)
		for _, c := range t.Columns {
			typ, err := scalar.Type(c.Type)
			if c.Value != nil || c.Metadata != "" || nativeTypeOf(c) != "" || err != nil {
				continue
			}
			native := ""
			if typ.Contains(sqltype.Kind.Text) && (read[name] || lent[name]) {
				native = in.declaredType(t, c, stored, collatedType)
			} else if typ.Kind == sqltype.Timestamp && local && (read[name] || written[name]) && optionsOf(t)["connector"] != viewsource.Name {
				native = in.declaredType(t, c, stored, instantType)
			} else if typ.Kind == sqltype.TimestampLTZ && local && read[name] && optionsOf(t)["connector"] != viewsource.Name {
				if native = in.declaredType(t, c, stored, localTimeType); isUnknown(native) { // the declaration is most likely right
					continue
				}
			}
			// A table does not have to exist if it only lends its columns, or if the pipeline creates it.
			if native == "" || isUnknown(native) && !read[name] && (typ.Kind != sqltype.Timestamp || createsTable(t)) {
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
func storedTypes(statements []syntax.Statement) map[tableColumn]string {
	types := map[tableColumn]string{}
	for _, s := range statements {
		if t, ok := s.(*syntax.CreateTable); ok {
			for _, c := range t.Columns {
				types[tableColumn{last(t.Name), c.Name.Text}] = nativeTypeOf(c)
			}
		}
	}
	return types
}

// declaredType returns the native type to record for a declared column, or an empty string. typeOf selects it from the
// description of the column's table.
func (in *inference) declaredType(t *syntax.CreateTable, c syntax.ColumnDefinition, stored map[tableColumn]string, typeOf func(connector.Description, string) string) string {
	was, existed := stored[tableColumn{last(t.Name), c.Name.Text}]
	if catalog, ref := in.catalogs.find(last(t.Name)); catalog != nil {
		t = catalog.define(t, ref, catalog.changes)
	}
	kind, options := describable(t)
	fallback := cmp.Or(was, unknownType)
	if with := optionsOf(t); with["connector"] == viewsource.Name {
		kind, options, fallback = viewsource.Name, raw(map[string]any{"view": with["view"]}), cmp.Or(was, missingViewType)
	} else if !readsDatabase(kind) {
		return ""
	}
	if existed && (was == "" || was == unknownType) {
		return was
	}
	d, err := in.describeOnce(kind, options)
	if err != nil {
		return fallback
	}
	if d.Columns == nil {
		return ""
	}
	name, names := c.Name.Text, d.Columns.Names()
	if at := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) }); at >= 0 && !slices.Contains(names, name) {
		name = names[at]
	}
	native := typeOf(d, name)
	switch {
	case was == missingViewType && native != "": // with pipelinespec.InexactOption, the state can have keys of bytes
		return unknownType
	case kind == viewsource.Name || native == instantComment || native == localTimeComment || isUUID(native) || collationOf(native) != (query.Collation{}):
		return continuedType(was, native)
	}
	return ""
}

// continuedType returns the native type of a column whose state is keyed by the stored one, which can be empty.
func continuedType(stored, described string) string {
	if collation.Refines(described, stored) {
		return stored
	}
	return described
}

func collatedType(d connector.Description, column string) string { return d.NativeTypes[column] }

// readsDatabase reports whether a connector reads the tables of a catalog, or their changes.
func readsDatabase(kind string) bool {
	return kind != "" && (isDatabase(kind) || connectors.SourceCapabilities(kind).Replay == connector.ReplaySnapshot)
}
