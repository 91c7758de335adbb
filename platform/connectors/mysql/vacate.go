package mysql

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// nextPlaceholder is an expression that returns another positive number each time that it is evaluated.
const nextPlaceholder = "(@weir_vacated := @weir_vacated + 1)"

// placeholders are expressions that return distinct, unlikely values of a type.
var placeholders = map[string]string{
	"tinyint": "127 - " + nextPlaceholder, "smallint": "32767 - " + nextPlaceholder, "mediumint": "8388607 - " + nextPlaceholder,
	"int": "2147483647 - " + nextPlaceholder, "bigint": "9223372036854775807 - " + nextPlaceholder,
	"char": stringPlaceholder, "varchar": stringPlaceholder, "binary": stringPlaceholder, "varbinary": stringPlaceholder,
}

const stringPlaceholder = "CONCAT('~', " + nextPlaceholder + ")"

// Vacate implements database.Vacater. It sets a column of each unique index to NULL. If an index has no nullable column, it
// deletes the rows of upserts instead, provided that writing them again restores them completely, and otherwise uses a
// placeholder. Foreign key checks are off meanwhile, so that nothing cascades. A value that a foreign key references is
// therefore never vacated: its child rows would end up with another parent.
func (s *statements) Vacate(ctx context.Context, b *batch.Batch, rows []int32, offset int) error {
	if err := s.refresh(ctx); err != nil {
		return err
	}
	t, key := s.link.table, s.link.cfg.Key
	referenced, deleteTrigger, err := s.link.dependents(ctx)
	if err != nil {
		return err
	}
	referenced = slices.DeleteFunc(referenced, func(name string) bool { return hasName(key, name) })
	if slices.ContainsFunc(t.columns, func(c column) bool { return c.made && hasName(referenced, c.name) }) {
		return nil // it can depend on any other column
	}
	written := b.Schema.Names()
	set, nullsSuffice := s.vacatingAssignments(func(name string) bool {
		return hasName(written, name) && !hasName(key, name) && !hasName(referenced, name)
	})
	var removed []int32
	complete := !slices.ContainsFunc(t.columns, func(c column) bool { return !c.made && !hasName(written, c.name) })
	if complete && !nullsSuffice && len(referenced) == 0 && !deleteTrigger {
		removed, rows = database.SplitDeletes(b, rows, nil, nil) // a real delete must not bypass the foreign keys
	}
	err = s.link.Run(ctx, "SET @weir_checks = @@foreign_key_checks, foreign_key_checks = 0")
	for err == nil && len(removed) > 0 {
		removed = s.removal(b, removed)
		err = s.link.Run(ctx, string(s.sql))
	}
	if err == nil {
		err = s.link.Run(ctx, "SET @weir_vacated = "+strconv.Itoa(offset*len(set)))
	}
	for err == nil && len(rows) > 0 && len(set) > 0 {
		rows = s.removal(b, rows)
		err = s.link.Run(ctx, "UPDATE "+t.name+" SET "+strings.Join(set, ", ")+" WHERE "+string(s.sql[len(s.remove):]))
	}
	if restore := s.link.Run(ctx, "SET foreign_key_checks = @weir_checks"); restore != nil {
		s.link.Close()
		return restore
	}
	return err
}

// vacatingAssignments returns an assignment for each unique index that has a suitable column.
func (s *statements) vacatingAssignments(assignable func(name string) bool) (set []string, nullsSuffice bool) {
	t := s.link.table
	nullable := func(name string) bool { return assignable(name) && t.column(name).null }
	// A placeholder would advance an AUTO_INCREMENT counter permanently.
	replaceable := func(name string) bool {
		return assignable(name) && !t.column(name).auto && placeholders[t.column(name).kind] != ""
	}
	nullsSuffice = true
	for _, x := range t.unique {
		if at := slices.IndexFunc(x.columns, nullable); at >= 0 {
			set = append(set, quote(x.columns[at])+" = NULL")
		} else if !x.keeps(s.link.cfg.Key) {
			nullsSuffice = false
			if at := slices.IndexFunc(x.columns, replaceable); at >= 0 {
				set = append(set, quote(x.columns[at])+" = "+placeholders[t.column(x.columns[at]).kind])
			}
		}
	}
	return set, nullsSuffice
}

// dependents returns the columns of the table that foreign keys reference, and whether it has a DELETE trigger. The
// server omits the foreign keys and triggers that the user has no privileges for.
func (l *link) dependents(ctx context.Context) (referenced []string, deleteTrigger bool, err error) {
	schema, table := text(l.table.schema), text(l.table.bare)
	rows, err := l.conn.all(ctx, "SELECT REFERENCED_COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_SCHEMA = "+schema+" AND REFERENCED_TABLE_NAME = "+table)
	if err != nil {
		return nil, false, l.cfg.Server.explain(err)
	}
	for _, v := range rows {
		referenced = append(referenced, string(v[0]))
	}
	rows, err = l.conn.all(ctx, "SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_MANIPULATION = 'DELETE' AND EVENT_OBJECT_SCHEMA = "+schema+" AND EVENT_OBJECT_TABLE = "+table)
	return referenced, len(rows) > 0, l.cfg.Server.explain(err)
}
