package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// The changes of a mirrored table without a key are not idempotent. Its snapshot therefore replaces all rows, cannot be resumed,
// and records which transactions it contains, so that the reader skips exactly those.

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

// Recopy implements cdc.Member.
func (r *tableReader) Recopy() {
	r.log.closeStream()
	r.at.Copying = true
}

// beginKeyless starts the query for all rows.
func (r *tableReader) beginKeyless(ctx context.Context) (err error) {
	l := r.log
	if l.snapshot == nil || !l.snapshot.exported {
		if r.at.Contains, err = r.takeOwnSnapshot(ctx); err != nil {
			return err
		}
	}
	r.AppendKind(frame.KindMark)
	r.AppendKind(batch.Truncate)
	sql := "SELECT " + quoteAll(r.cfg.Schema.Names()) + " FROM " + r.table.name
	r.at.Copied, r.page = 0, &page{ResultReader: l.side.ExecParams(context.WithoutCancel(ctx), sql, nil, nil, nil, nil)}
	return nil
}

func (r *tableReader) takeOwnSnapshot(ctx context.Context) (*visibleXIDs, error) {
	l := r.log
	c, err := l.aside(ctx)
	if err == nil && l.snapshot != nil {
		err = run(ctx, c, "COMMIT")
	}
	if err == nil {
		err = awaitWriters(ctx, c, r.table)
	}
	if err == nil { // the lock precedes the snapshot, in which a rewritten table would appear empty
		err = run(ctx, c, repeatableRead+"; "+localTimeout+"; LOCK "+r.table.name+" IN ACCESS SHARE MODE; "+localSettings)
	}
	if err != nil {
		return nil, err
	}
	l.snapshot = &snapshot{begun: time.Now().UnixMicro()}
	// A standby does not list the running transactions, and has a snapshot without any only if xmin equals xmax.
	rows, err := query(ctx, c, "SELECT json_build_object('next', txid_snapshot_xmax(s) % 4294967296, 'running', ARRAY(SELECT txid_snapshot_xip(s) % 4294967296), "+
		"'before', CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END - '0/0' + 1) FROM txid_current_snapshot() AS s "+
		"WHERE NOT pg_is_in_recovery() OR txid_snapshot_xmin(s) = txid_snapshot_xmax(s)")
	if err != nil || len(rows) == 0 {
		return nil, cmp.Or(err, database.Permanent(nil, "table %s has no key, so a standby cannot copy it again while write transactions are running", r.table.name))
	}
	var v visibleXIDs
	return &v, json.Unmarshal(rows[0][0], &v)
}
