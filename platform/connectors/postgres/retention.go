package postgres

import (
	"cmp"
	"context"
	"strconv"

	"github.com/weirstream/weir/platform/record/connector"
)

// retainedWAL returns the size of the WAL that a source's replication slot requires, or 0 if the slot does not exist.
func retainedWAL(ctx context.Context, env connector.Env, v connector.Values, owner string) (int64, error) {
	server, err := serverOf(captureSpec, v)
	if err != nil {
		return 0, err
	}
	server.Use(env)
	c, err := server.connect(ctx, nil)
	if err != nil {
		return 0, err
	}
	defer hangUp(c)
	rows, err := query(ctx, c, "SELECT COALESCE(max(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn), 0)::int8 "+
		"FROM pg_replication_slots WHERE slot_name = COALESCE((SELECT slot_name FROM pg_replication_slots WHERE slot_name = $1), $2)", slotOf(owner), cmp.Or(v.Text("slot"), slotOf(owner)))
	if err != nil {
		return 0, server.explain(err)
	}
	return strconv.ParseInt(string(rows[0][0]), 10, 64)
}
