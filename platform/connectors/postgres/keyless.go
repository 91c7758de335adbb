package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// visibleXIDs is a snapshot of the database. A value is never modified.
type visibleXIDs struct {
	Next    uint32   `json:"next"`
	Running []uint32 `json:"running,omitempty"`
	// Before is an LSN that follows the commits of all visible transactions. Later transaction IDs can have wrapped around.
	Before uint64 `json:"before"`
}

func (v *visibleXIDs) contains(t *transaction) bool {
	return v != nil && uint64(t.lsn) < v.Before && int32(t.xid-v.Next) < 0 && !slices.Contains(v.Running, t.xid)
}

func (r *tableReader) keyless() bool { return len(r.cfg.Key) == 0 }

// beginKeyless starts the query for all rows of the snapshot that the slot has exported.
func (r *tableReader) beginKeyless(ctx context.Context) {
	r.AppendKind(frame.KindMark)
	r.AppendKind(batch.Truncate)
	r.at.Copied, r.page = 0, &page{ResultReader: r.log.side.ExecParams(context.WithoutCancel(ctx), r.allRows(r.table), nil, nil, nil, nil)}
}

func (r *tableReader) allRows(t *table) string {
	return "SELECT " + quoteAll(r.cfg.Schema.Names()) + " FROM " + t.name
}

const (
	// maxScanWriters bounds keylessScan.writers.
	maxScanWriters = 1 << 16
	// listsRunning is false for a snapshot s of a standby with running transactions, because a standby does not list those.
	listsRunning = "NOT pg_is_in_recovery() OR txid_snapshot_xmin(s) = txid_snapshot_xmax(s)"
)

// keylessScan implements cdc.Scan.
type keylessScan struct {
	reader  *tableReader
	table   *table
	conn    *pgconn.PgConn
	probe   *pgconn.PgConn // for Yield
	writers []uint32       // the transactions whose changes were read during Prepare
	end     lsn
	result  *pgconn.ResultReader
}

// NewScan implements cdc.Member.
func (r *tableReader) NewScan() cdc.Scan {
	r.preparing = &keylessScan{reader: r, table: r.table}
	return r.preparing
}

// noteWriter accepts a nil scan.
func (s *keylessScan) noteWriter(xid uint32) {
	if s != nil && len(s.writers) < maxScanWriters && (s.writers == nil || s.writers[len(s.writers)-1] != xid) {
		s.writers = append(s.writers, xid)
	}
}

func (s *keylessScan) Prepare(ctx context.Context) (err error) {
	if s.conn, err = s.reader.log.server.connect(ctx, nil); err == nil {
		err = awaitWriters(ctx, s.conn, s.table)
	}
	if err == nil {
		err = s.awaitListedSnapshot(ctx)
	}
	if err != nil {
		return err
	}
	// The lock precedes the snapshot, in which a rewritten table would appear empty.
	return alteredMeanwhile(run(ctx, s.conn, repeatableRead+"; "+localTimeout+"; SET LOCAL lock_timeout = 0; "+
		"SET LOCAL idle_in_transaction_session_timeout = 0; LOCK "+s.table.name+" IN ACCESS SHARE MODE"))
}

func (s *keylessScan) awaitListedSnapshot(ctx context.Context) error {
	for retry := (backoff.Policy{Initial: time.Millisecond, Max: pollEvery, Timeout: outage.Timeout}).Start(); retry.Wait(ctx); {
		if rows, err := query(ctx, s.conn, "SELECT "+listsRunning+" FROM txid_current_snapshot() AS s"); err != nil || isTrue(rows[0][0]) {
			return err
		}
	}
	return cmp.Or(ctx.Err(), connector.Permanentf(nil, "table %s has no key, so a standby cannot copy it again while write transactions are running", s.table.name))
}

func (s *keylessScan) Begin(ctx context.Context) error {
	r := s.reader
	if r.preparing = nil; len(s.writers) == maxScanWriters {
		return cdc.ErrScanAgain
	}
	if s.writers != nil {
		side, err := r.log.aside(ctx)
		if err == nil {
			err = awaitVisibility(ctx, side, s.writers)
		}
		if err != nil {
			return err
		}
	}
	results, err := executeAll(ctx, s.conn, "", statement{sql: localSettings}, statement{sql: "SELECT json_build_object('next', txid_snapshot_xmax(s) % 4294967296, " +
		"'running', ARRAY(SELECT txid_snapshot_xip(s) % 4294967296), " +
		"'before', CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END - '0/0' + 1), " +
		currentLSN + ", " + listsRunning + ", (SELECT " + rowSecurityApplies + " FROM pg_class AS c WHERE oid = " + s.table.oid + ") FROM txid_current_snapshot() AS s"})
	if err != nil {
		return err
	}
	row, visible := results[1].Rows[0], &visibleXIDs{}
	if s.end, err = parseLSN(string(row[1])); err == nil {
		err = json.Unmarshal(row[0], visible)
	}
	switch {
	case err != nil:
		return err
	case isTrue(row[3]):
		return connector.Permanentf(nil, "%s", r.rowSecurityText(s.table))
	case s.end < r.log.lsn:
		return r.log.earlierState()
	case !isTrue(row[2]):
		return cdc.ErrScanAgain
	}
	r.at.Contains = visible
	return nil
}

func (s *keylessScan) PlanChunk(c *cdc.Chunk) (func(context.Context) error, error) {
	rows, err := s.reader.planRows(s.table)
	if err != nil {
		return nil, err
	}
	c.Rows = rows.RowReader
	return func(ctx context.Context) error {
		defer context.AfterFunc(ctx, func() { _ = s.conn.Conn().SetDeadline(time.Unix(1, 0)) })()
		if s.result == nil {
			s.result = s.conn.ExecParams(context.WithoutCancel(ctx), s.reader.allRows(s.table), nil, nil, nil, nil)
		}
		for s.result.NextRow() {
			if !c.Add(s.result.Values(), nil) {
				return nil
			}
		}
		if _, err := s.result.Close(); err != nil {
			return alteredMeanwhile(err)
		}
		return run(ctx, s.conn, "COMMIT")
	}, nil
}

func (s *keylessScan) Yield(ctx context.Context) (err error) {
	if s.probe, err = s.reader.log.server.reuse(ctx, s.probe); err == nil {
		_, err = query(ctx, s.probe, "LOCK "+s.table.name+" IN ACCESS SHARE MODE NOWAIT")
	}
	if codeOf(err) != lockNotAvailable {
		return err
	}
	_ = s.conn.Conn().Close()
	return cdc.ErrScanAgain
}

func (s *keylessScan) Reached() bool { return s.reader.log.lsn >= s.end }

func (s *keylessScan) Close() {
	s.reader.preparing = nil
	hangUp(s.conn)
	hangUp(s.probe)
}
