package pgwire

import (
	"cmp"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// viewRelations contains the catalog tables with the definitions of views.
var viewRelations = map[string]*relation{
	"pg_views": {columns("schemaname STRING, viewname STRING, viewowner STRING, definition STRING"), func(a *about) [][]any {
		return a.viewRows(sqlfile.KindView, func(o *object, definition any) []any { return []any{"public", o.Name, a.user, definition} })
	}},
	"pg_matviews": {columns("schemaname STRING, matviewname STRING, matviewowner STRING, tablespace STRING, hasindexes BOOLEAN, ispopulated BOOLEAN, definition STRING"), func(a *about) [][]any {
		return a.viewRows(sqlfile.KindMaterializedView, func(o *object, definition any) []any {
			return []any{"public", o.Name, a.user, nil, len(o.indexes) > 0, true, definition}
		})
	}},
	"information_schema.views": {columns(tableColumns + `, view_definition STRING, check_option STRING, is_updatable STRING, is_insertable_into STRING,
		is_trigger_updatable STRING, is_trigger_deletable STRING, is_trigger_insertable_into STRING`), func(a *about) [][]any {
		return a.viewRows(sqlfile.KindView, func(o *object, definition any) []any {
			return []any{a.namespace, "public", o.Name, definition, "NONE", "NO", "NO", "NO", "NO", "NO"}
		})
	}},
	dialect.ViewDefinitions: {functionColumns, func(a *about) [][]any {
		row := func(o *object, definition any) []any { return []any{o.oid, definition} }
		return append(a.viewRows(sqlfile.KindView, row), a.viewRows(sqlfile.KindMaterializedView, row)...)
	}},
}

// viewRows returns a row for each view of a kind. A definition is a string or nil.
func (a *about) viewRows(kind string, row func(o *object, definition any) []any) (rows [][]any) {
	queries, err := a.server.options.Queries.ViewQueries(auth.With(a.ctx, a.principal), a.namespace, kind)
	a.failure = cmp.Or(a.failure, err)
	for _, o := range a.objects() {
		if o.Kind != kind {
			continue
		}
		var definition any
		if text, ok := queries[o.Name]; ok {
			definition = " " + text + ";" // PostgreSQL indents a definition
		}
		rows = append(rows, row(o, definition))
	}
	return rows
}
