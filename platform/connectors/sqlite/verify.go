package sqlite

import (
	"context"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// ForbidCreation implements database.SnapshotReader.
func (l *link) ForbidCreation() { l.mustExist = true }

// BeginSnapshot implements database.SnapshotReader.
func (l *link) BeginSnapshot(ctx context.Context) error { return l.Run(ctx, "BEGIN") }

// Columns implements database.SnapshotReader. The sink rejects the values that a column's affinity would change.
func (l *link) Columns(rows *schema.Schema) (*database.RowReader, []database.Storage, error) {
	storage := make([]database.Storage, rows.Len())
	for i := range rows.Fields {
		kind := rows.Fields[i].Type.Kind
		storage[i] = database.Storage{Converts: kind.Nested(), LooseEquality: kind == schema.Utf8}
	}
	return newRowReader(l.table, rows), storage, l.table.check(rows)
}

// ReadRows implements database.SnapshotReader.
func (l *link) ReadRows(ctx context.Context, rows *schema.Schema, visit func([][]byte) error) error {
	defer l.conn.interrupt(ctx)()
	statement, _, err := l.conn.Prepare("SELECT " + database.QuoteAll(rows.Names(), quote) + " FROM " + quote(l.table.name))
	if err != nil {
		return l.cfg.File.explain(err)
	}
	defer statement.Close()
	for values := newTexts(rows, 0); statement.Step(); {
		if err := visit(values.read(statement)); err != nil {
			return err
		}
	}
	return l.cfg.File.explain(statement.Err())
}

// CountRows implements database.SnapshotReader.
func (l *link) CountRows(ctx context.Context) (int64, error) {
	defer l.conn.interrupt(ctx)()
	rows, err := l.conn.all("SELECT count(*) FROM " + quote(l.table.name))
	if err != nil {
		return 0, l.cfg.File.explain(err)
	}
	return strconv.ParseInt(rows[0][0], 10, 64)
}
