package mysql

import (
	"context"
	"slices"
	"strings"
)

// The functions in this file read a draining table, which the server no longer describes; see cdc.Table.Draining.

// useStoredTable plans how the rows are read from the definition in the position.
func (r *tableReader) useStoredTable(ctx context.Context, c *conn) error {
	rows, err := c.all(ctx, "SELECT @@lower_case_table_names")
	if err != nil {
		return err
	}
	name, err := r.cfg.Table.Parts()
	if err != nil {
		return err
	}
	t := &table{schema: name[0], bare: name[1], name: r.at.Table, atomic: true, foldsCase: string(rows[0][0]) != "0", unique: []index{{columns: r.cfg.Key, whole: true}}}
	if quoted, ok := strings.CutSuffix(t.name, "`."+quote(t.bare)); ok { // as the server spells it
		t.schema = strings.ReplaceAll(quoted[1:], "``", "`")
	}
	for _, d := range r.at.Columns {
		t.columns = append(t.columns, column{name: d.Name, kind: d.Kind, full: d.Type, class: classes[d.Kind], chars: d.Charset})
	}
	if r.Copying() {
		r.EndDrain()
	}
	r.at.Copying, r.at.Resnapshot = nil, false
	return r.useTable(ctx, c, t)
}

// followDrained applies DDL to the definition of a draining table, or ends the drain if the DDL changes a captured column.
func (r *tableReader) followDrained(e effect) {
	if r.changes.layout.source = nil; e.clauses != nil {
		r.at.Columns = replay(r.at.Columns, e.clauses)
	}
	names := r.cfg.Schema.Names()
	retyped := func(name string) bool {
		at, c := indexOf(r.at.Columns, name), r.table.column(name)
		return at < 0 || r.at.Columns[at].Type != c.full || r.at.Columns[at].Charset != c.chars
	}
	if e.replaced || e.reshaped && e.clauses == nil || r.at.Names != nil && !slices.Equal(r.at.Names, names) || slices.ContainsFunc(names, retyped) {
		r.EndDrain()
	}
}
