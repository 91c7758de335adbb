package postgres

import (
	"context"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// A table that joins an existing slot has just been added to the publication. The slot omits the changes that
// transactions made before that, even if they commit later. The table's snapshot therefore waits until those
// transactions have ended and the WAL has been read beyond them. The other tables continue in the meantime.

// pollEvery is how often an added table checks whether the earlier transactions have ended.
const pollEvery = 250 * time.Millisecond

// currentLSN is the end of the WAL, on a primary or a standby.
const currentLSN = "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END"

// add starts reading a published table on a slot that exists already.
func (r *tableReader) add(ctx context.Context) error {
	if err := r.reset(ctx); err != nil || r.cfg.Start != Initial {
		return err
	}
	rows, err := query(ctx, r.log.side, "SELECT CASE WHEN pg_is_in_recovery() THEN txid_snapshot_xmax(txid_current_snapshot()) ELSE txid_current() END")
	if err != nil {
		return err
	}
	r.at.Added = true
	r.at.AwaitXID, err = strconv.ParseUint(string(rows[0][0]), 10, 64)
	return err
}

// replace continues with a table that was replaced, or applies on_data_lost, without affecting the other tables of the slot.
func (r *tableReader) replace(ctx context.Context, lost *connector.DataLost) error {
	if r.sweeps() {
		r.cfg.Server.Log.Info("taking a new snapshot", "table", r.cfg.Table, "reason", lost.Reason)
		r.log.atomicSnapshot = true
	} else if err := r.acceptLoss(lost); err != nil {
		return err
	}
	r.log.closeStream() // the server describes each table only once per stream
	if err := r.publish(ctx); err != nil {
		return err
	}
	err := r.add(ctx)
	if r.cfg.Start == Initial {
		r.at.Sweep.Cause = "table " + r.table.name + " was replaced"
	}
	return err
}

func (r *tableReader) pollDue() bool { return r.at.AwaitXID != 0 && time.Since(r.polled) >= pollEvery }

// pollWriters schedules the snapshot of an added table if all earlier transactions have ended.
func (r *tableReader) pollWriters(ctx context.Context) error {
	c, err := r.log.aside(ctx)
	if err != nil {
		return err
	}
	r.polled = time.Now()
	rows, err := query(ctx, c, "SELECT "+currentLSN+" WHERE txid_snapshot_xmin(txid_current_snapshot()) >= $1::int8", strconv.FormatUint(r.at.AwaitXID, 10))
	if err != nil || len(rows) == 0 {
		return err
	}
	end, err := parseLSN(string(rows[0][0]))
	r.at.AwaitXID, r.at.SnapshotAfter = 0, uint64(end)
	return err
}
