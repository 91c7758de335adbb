package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

// A definition can change and change back between two checks of the catalog. Only the WAL then shows that rows were written
// in the meantime.

// identifies reports whether the replica identity contains those of the key columns that the relation has.
func (n *relation) identifies(key []string) bool {
	return !slices.ContainsFunc(n.columns, func(c relationColumn) bool { return !c.identifies && (len(key) == 0 || slices.Contains(key, c.name)) })
}

// noteDefinition records the replica identity and the enum columns of the table as the WAL describes it.
func (r *tableReader) noteDefinition(named *relation) {
	c := &r.changes
	switch {
	case !named.identifies(r.cfg.Key):
		c.unidentified = named.name
	case c.unidentified == named.name:
		c.unidentified = ""
	}
	c.enums = c.enums[:0]
	for _, column := range r.table.columns {
		if i := r.cfg.Schema.Index(column.name); i >= 0 && column.kind.category == 'E' {
			c.enums = append(c.enums, i)
		}
	}
}

// noteLabels records the enum labels of a row that the last check of the catalog has not seen. The next check expects them.
func (r *tableReader) noteLabels(m *change) {
	for _, i := range r.changes.enums {
		at := r.changes.columns[i]
		if r.at.Catalog == nil || at < 0 || at >= len(m.is) || m.is[at].text == nil {
			continue
		}
		name, label := r.cfg.Schema.Fields[i].Name, string(m.is[at].text)
		if column, ok := r.at.Catalog.Columns[name]; ok && !slices.Contains(column.Labels, label) && !slices.Contains(column.Written, label) {
			next := *r.at.Catalog
			next.Columns = maps.Clone(next.Columns)
			column.Written = append(slices.Clone(column.Written), label)
			next.Columns[name], r.at.Catalog = column, &next
			if r.cfg.rules != nil { // the destination may lack the label
				r.requireCheck()
			}
		}
	}
}

// misplacedColumn returns the index of a field whose name is missing from the WAL's columns or belongs to another column
// there, or -1. Columns keep their order, and dropping others can only move one from its number to its current index.
func (r *tableReader) misplacedColumn(t *table, logged []string) int {
	return slices.IndexFunc(r.cfg.Schema.Names(), func(name string) bool {
		was, is := slices.Index(logged, name), slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
		if was < 0 && t.generates(name) {
			return false
		}
		if was < 0 || is < 0 || was >= t.columns[is].number || was < is && len(logged) >= len(t.columns) {
			return true
		}
		return was != is && (t.mayHaveLogged(t.columns[:is], logged[was+1:], logged) || t.mayHaveLogged(t.columns[is+1:], logged[:was], logged))
	})
}

// mayHaveLogged reports whether some, which is a part of logged, may contain any of the columns, under its current name or under a
// name that the table no longer has.
func (t *table) mayHaveLogged(columns []column, some, logged []string) bool {
	names := t.names()
	unknown := slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(names, name) })
	return slices.ContainsFunc(columns, func(c column) bool {
		return slices.Contains(some, c.name) || unknown && !c.made && !slices.Contains(logged, c.name)
	})
}

// correctMissingColumn schedules a snapshot, because the WAL lacks a column that the table has now.
func (r *tableReader) correctMissingColumn(ctx context.Context, c *pgconn.PgConn, column int) error {
	rows, err := query(ctx, c, "SELECT "+currentLSN)
	if err != nil {
		return err
	}
	end, err := parseLSN(string(rows[0][0]))
	if err == nil {
		name := r.cfg.Schema.Fields[column].Name
		r.correct(end, &findings{stale: slices.Contains(r.cfg.Key, name), changed: []string{fmt.Sprintf("column %s was missing or had another name", name)}})
	}
	return err
}
