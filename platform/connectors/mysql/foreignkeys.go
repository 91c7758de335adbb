package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

func (t *table) foreignKeys() database.Relation {
	return database.Relation{Name: t.name, ForeignKeys: t.references}
}

// ForeignKeys implements database.Joiner.
func (l *link) ForeignKeys(ctx context.Context) ([]database.ForeignKey, error) {
	keys, err := l.table.readForeignKeys(ctx, l.conn)
	return keys, l.cfg.Server.explain(err)
}

func (t *table) readForeignKeys(ctx context.Context, c *conn) (keys []database.ForeignKey, err error) {
	columns, err := c.all(ctx, t.foreignKeysQuery())
	if err != nil || len(columns) == 0 {
		return nil, err
	}
	byName := map[string]int{}
	for _, v := range columns {
		column, parentColumn := quote(string(v[1])), quote(string(v[4]))
		described := t.column(string(v[1])) // nil if it was added later
		nullable := described == nil || described.null
		if i, ok := byName[string(v[0])]; ok {
			keys[i].Nullable = keys[i].Nullable || nullable
			keys[i].Columns += ", " + column
			keys[i].ParentColumns += ", " + parentColumn
			continue
		}
		byName[string(v[0])] = len(keys)
		keys = append(keys, database.ForeignKey{Child: t.name, Columns: column, Parent: quote(string(v[2])) + "." + quote(string(v[3])), ParentColumns: parentColumn, Nullable: nullable})
	}
	cascading, err := c.all(ctx, t.cascadesQuery())
	for _, v := range cascading {
		if i, ok := byName[string(v[0])]; ok {
			keys[i].Cascades = true
		}
	}
	return keys, err
}

// Referenced implements database.ReferenceChecker.
func (s *statements) Referenced(ctx context.Context, b *batch.Batch, rows []int32, by database.ForeignKey) (bool, error) {
	if err := s.refresh(ctx); err != nil {
		return false, err
	}
	for len(rows) > 0 {
		rows = s.removal(b, rows)
		found, err := s.link.conn.all(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE (%s) IN (SELECT %s FROM %s WHERE %s) LIMIT 1", by.Child, by.Columns, by.ParentColumns, by.Parent, s.sql[len(s.remove):]))
		if err != nil || len(found) > 0 {
			return len(found) > 0, s.link.cfg.Server.explain(err)
		}
	}
	return false, nil
}

// Detach implements database.Detacher. It leaves alone the columns that other foreign keys reference.
func (s *statements) Detach(ctx context.Context, b *batch.Batch, rows []int32) error {
	if err := s.refresh(ctx); err != nil {
		return err
	}
	l := s.link
	referenced, _, err := l.dependents(ctx)
	if err != nil {
		return err
	}
	found, err := l.conn.all(ctx, "SELECT COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE"+l.table.where()+" AND REFERENCED_TABLE_NAME IS NOT NULL")
	if err != nil {
		return l.cfg.Server.explain(err)
	}
	defer func() { s.detached = nil }()
	var set []string
	for i, name := range b.Schema.Names() {
		references := slices.ContainsFunc(found, func(v [][]byte) bool { return strings.EqualFold(string(v[0]), name) })
		if references && l.table.column(name).null && !slices.Contains(s.key, i) && !hasName(referenced, name) {
			s.detached, set = append(s.detached, i), append(set, quote(name)+" = NULL")
		}
	}
	upserts, deletes := database.SplitDeletes(b, rows, nil, nil)
	for err == nil && len(deletes) > 0 && len(set) > 0 {
		deletes = s.removal(b, deletes)
		err = l.Run(ctx, "UPDATE "+l.table.name+" SET "+strings.Join(set, ", ")+" WHERE "+string(s.sql[len(s.remove):]))
	}
	if err != nil {
		return err
	}
	return s.Write(ctx, b, upserts)
}
