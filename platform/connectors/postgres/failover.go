package postgres

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"
)

// supportsFailover reports whether a server can have its slots synchronized to a standby.
func supportsFailover(c *pgconn.PgConn) bool {
	return majorVersion(c) >= 17 && c.ParameterStatus("in_hot_standby") != "on"
}

// enableFailover sets FAILOVER on a slot that lacks it, because it is a copy or was created before an upgrade. A slot that the
// user has created is not altered.
func (l *logReader) enableFailover(ctx context.Context, replica *pgconn.PgConn) error {
	if cfg := &l.source.cfg; cfg.Passing || cfg.Start == AtSlot || !supportsFailover(replica) {
		return nil
	}
	c, err := l.aside(ctx)
	if err != nil {
		return err
	}
	rows, err := query(ctx, c, "SELECT FROM pg_replication_slots WHERE slot_name = $1 AND NOT failover AND invalidation_reason IS NULL", l.slot)
	if err == nil && len(rows) > 0 {
		err = run(ctx, replica, "ALTER_REPLICATION_SLOT "+quote(l.slot)+" (FAILOVER true)")
	}
	return l.server.slotFault(l.slot, err)
}
