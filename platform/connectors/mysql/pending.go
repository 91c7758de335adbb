package mysql

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// PendingTable implements database.PendingStore.
func (l *link) PendingTable() string { return database.PendingTableOf(l.cfg.Marks, quote) }

// HasPendingTable implements database.PendingStore.
func (l *link) HasPendingTable(ctx context.Context) (bool, error) {
	// This statement requires SELECT, INSERT and DELETE.
	err := l.conn.check(ctx, fmt.Sprintf("REPLACE INTO %s SELECT * FROM %[1]s", l.PendingTable()))
	switch numberOf(err) {
	case noSuchTable, noSuchDatabase, tableDenied, columnDenied:
		return false, nil
	}
	return err == nil, l.cfg.Server.explain(err)
}

// CreatePendingTable implements database.PendingStore.
func (l *link) CreatePendingTable(ctx context.Context) error {
	_, err := l.conn.run(ctx, "CREATE TABLE IF NOT EXISTS "+l.PendingTable()+" "+fmt.Sprintf(database.PendingColumns, "mediumtext")+" ENGINE = InnoDB CHARACTER SET ascii")
	if numberOf(err) == tableDenied {
		return nil
	}
	return l.cfg.Server.explain(err)
}

// Query implements database.PendingStore.
func (l *link) Query(ctx context.Context, sql string) ([][][]byte, error) {
	rows, err := l.conn.all(ctx, sql)
	return rows, l.cfg.Server.explain(err)
}
