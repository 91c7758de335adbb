package postgres

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxName is the maximum length of a PostgreSQL name, in bytes.
const maxName = 63

// slotOf returns the slot name of a source.
func slotOf(owner string) string {
	digest := sha256.Sum256([]byte(owner))
	readable := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' {
			return c
		}
		return '_'
	}, strings.ToLower(owner))
	return "weir_" + readable[:min(len(readable), maxName-14)] + "_" + hex.EncodeToString(digest[:4])
}

// copySlot gives a source its own slot at the position of another slot. A pipeline may start from the state of another pipeline that keeps
// running, or from a savepoint that others also use.
func (s *Server) copySlot(ctx context.Context, c *pgconn.PgConn, from, to string) error {
	_, err := query(ctx, c, "SELECT pg_copy_logical_replication_slot(slot_name, $2::text::name) FROM pg_replication_slots WHERE slot_name = $1 AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $2)", from, to)
	if err != nil {
		return s.slotFault(to, err)
	}
	return nil
}

// checkIdentity rejects a table whose changes would not identify their row. Publishing a table without any replica identity would also make
// its UPDATEs and DELETEs fail.
func (t *table) checkIdentity(key []string) error {
	if len(key) > 0 && !t.keyed(key) {
		return connector.Permanentf(nil, "table %s has no non-deferrable primary key or unique index whose columns are exactly (%s)", t.name, strings.Join(key, ", "))
	}
	if t.identity == 'f' {
		return nil
	}
	for _, x := range t.unique {
		if t.identity == 'd' && x.primary || t.identity == 'i' && x.identity {
			for _, c := range t.columns {
				if slices.Contains(key, c.name) && !slices.Contains(x.columns, c.number) {
					return connector.Permanentf(nil, "key column %s is not part of the replica identity of table %s; use the primary key as the key, or run ALTER TABLE %s "+
						"REPLICA IDENTITY FULL", c.name, t.name, t.name)
				}
			}
			return nil
		}
	}
	if t.identity == 'n' && slices.ContainsFunc(t.unique, func(x index) bool { return x.primary }) {
		return connector.Permanentf(nil, "table %s has no replica identity, so the WAL cannot identify deleted rows; run ALTER TABLE %[1]s REPLICA IDENTITY DEFAULT", t.name)
	}
	return connector.Permanentf(nil, "table %s has no replica identity, so the WAL cannot identify deleted rows; add a primary key, or run ALTER TABLE %s "+
		"REPLICA IDENTITY FULL", t.name, t.name)
}

// slotWithin is the time after which the user is told why a slot has not been created yet.
const slotWithin = 10 * time.Second

// createSlot creates a slot, replacing any existing one, and returns its start LSN. With export, it also returns a snapshot at exactly that
// point, which is valid until the connection runs another command. If passing is set, the slot is temporary: PostgreSQL drops it when the
// connection ends for any reason.
func (s *Server) createSlot(ctx context.Context, replica, c *pgconn.PgConn, slot string, export, passing bool) (from lsn, snapshot string, err error) {
	if _, err := query(ctx, c, dropSlotSQL, slot); err != nil {
		return 0, "", s.slotFault(slot, err)
	}
	kind, how := "LOGICAL", "NOEXPORT_SNAPSHOT"
	if export {
		how = "EXPORT_SNAPSHOT"
	}
	switch {
	case passing:
		kind = "TEMPORARY LOGICAL"
	case supportsFailover(replica) && export:
		how = "(SNAPSHOT 'export', FAILOVER true)"
	case supportsFailover(replica):
		how = "(SNAPSHOT 'nothing', FAILOVER true)"
	}
	defer time.AfterFunc(slotWithin, func() {
		s.Log.Warn("waiting for running transactions to finish before the replication slot can be created; see pg_stat_activity", "slot", slot)
	}).Stop()
	results, err := replica.Exec(ctx, fmt.Sprintf("CREATE_REPLICATION_SLOT %s %s pgoutput %s", quote(slot), kind, how)).ReadAll()
	if err != nil {
		return 0, "", s.slotFault(slot, err)
	}
	if len(results) != 1 || len(results[0].Rows) != 1 || len(results[0].Rows[0]) < 3 {
		return 0, "", errMessage
	}
	row := results[0].Rows[0]
	from, err = parseLSN(string(row[1]))
	return from, string(row[2]), err
}

const dropSlotSQL = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1"

// dropSlot drops a slot if it exists.
func (s *Server) dropSlot(ctx context.Context, slot string) error {
	c, err := s.connect(ctx, nil)
	if err != nil {
		return err
	}
	defer hangUp(c)
	return s.whenInactive(ctx, c, slot, dropSlotSQL)
}

// whenInactive runs a statement that requires an inactive slot, whose name is its first parameter. It retries, because the server
// may not have noticed yet that the slot's reader has disconnected.
func (s *Server) whenInactive(ctx context.Context, c *pgconn.PgConn, slot, sql string, more ...string) error {
	for retry := (backoff.Policy{Initial: 5 * time.Millisecond, Max: outage.MaxBackoff, Timeout: outage.Timeout}).Start(); ; {
		_, err := query(ctx, c, sql, append([]string{slot}, more...)...)
		if codeOf(err) != inUse || !retry.Wait(ctx) {
			return s.slotFault(slot, err)
		}
	}
}

func (s *Server) slotFault(slot string, err error) error {
	var pg *pgconn.PgError
	if !errors.As(err, &pg) {
		return s.explain(err)
	}
	switch pg.Code {
	case inUse:
		return &connector.Fault{Text: fmt.Sprintf("replication slot %s is in use by another client; each pipeline requires its own slot (%s)", slot, pg.Message), Err: err}
	case wrongState:
		if !strings.Contains(pg.Message, "wal_level") { // such as a database that does not accept connections yet
			break
		}
		return connector.Permanentf(err, "logical decoding is disabled on the server at %s (%s); run ALTER SYSTEM SET wal_level = logical and restart the server; "+
			"in a managed service, set its parameter instead, such as rds.logical_replication or cloudsql.logical_decoding", s.Address(), pg.Message)
	case tooFewSlots:
		return connector.Permanentf(err, "the server at %s has no free replication slot: drop an unused slot (SELECT * FROM pg_replication_slots), or raise max_replication_slots", s.Address())
	case noRight:
		return connector.Permanentf(err, "user %q is not allowed to use replication (%s); run ALTER ROLE %s REPLICATION, or in Amazon RDS and Aurora, GRANT rds_replication TO %[3]s", s.User, pg.Message, quote(s.User))
	}
	return s.explain(err)
}

// standing returns the position of an existing slot. The server no longer retains earlier WAL for it.
func (s *Server) standing(ctx context.Context, c *pgconn.PgConn, slot string) (lsn, error) {
	rows, err := query(ctx, c, "SELECT confirmed_flush_lsn, restart_lsn, plugin, NULLIF(database, current_database()), "+
		"COALESCE(to_jsonb(s) ->> 'invalidation_reason', CASE WHEN to_jsonb(s) ->> 'conflicting' = 'true' THEN 'rows_removed' END) "+
		"FROM pg_replication_slots AS s WHERE slot_name = $1 AND slot_type = 'logical'", slot)
	if err != nil {
		return 0, s.explain(err)
	}
	switch {
	case len(rows) == 0:
		return 0, &connector.DataLost{Split: slot, Reason: "the replication slot no longer exists, so its WAL is unavailable"}
	case rows[0][3] != nil:
		return 0, &connector.DataLost{Split: slot, Reason: fmt.Sprintf("the replication slot belongs to database %q, but the source now connects to database %q", rows[0][3], s.Database)}
	case rows[0][1] == nil:
		return 0, &connector.DataLost{Split: slot, Reason: "the server has removed WAL that the replication slot requires (max_slot_wal_keep_size)"}
	case rows[0][4] != nil:
		return 0, &connector.DataLost{Split: slot, Reason: fmt.Sprintf("the server has invalidated the replication slot (%s)", rows[0][4])}
	case string(rows[0][2]) != "pgoutput":
		return 0, connector.Permanentf(nil, "replication slot %s uses the plugin %s, expected pgoutput", slot, rows[0][2])
	}
	return parseLSN(string(rows[0][0]))
}
