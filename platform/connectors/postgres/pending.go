package postgres

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// PendingTable implements database.PendingStore.
func (l *link) PendingTable() string { return database.PendingTableOf(l.cfg.Marks, quote) }

// HasPendingTable implements database.PendingStore.
func (l *link) HasPendingTable(ctx context.Context) (bool, error) {
	rows, err := query(ctx, l.conn, "SELECT bool_and(has_table_privilege(to_regclass($1), p)) FROM unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS p", l.PendingTable())
	if codeOf(err) == noRight { // on the schema, which an at-least-once sink does not require
		return false, nil
	}
	return err == nil && isTrue(rows[0][0]), l.cfg.Server.explain(err)
}

// CreatePendingTable implements database.PendingStore.
func (l *link) CreatePendingTable(ctx context.Context) error {
	denied, err := createIfMissing(ctx, l.conn, l.PendingTable(), fmt.Sprintf(database.PendingColumns, "text"))
	if denied || refusal(err) != nil { // an event trigger can forbid it too
		return nil //nolint:nilerr // conflicting rows then become dead letters
	}
	return l.cfg.Server.explain(err)
}

// Query implements database.PendingStore.
func (l *link) Query(ctx context.Context, sql string) ([][][]byte, error) {
	rows, err := query(ctx, l.conn, sql)
	return rows, l.cfg.Server.explain(err)
}
