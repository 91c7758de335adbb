package postgres

import (
	"context"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/record/connector"
)

// A table that joins an existing slot has just been added to the publication. The slot omits the changes that
// transactions made before that, even if they commit later. The table's snapshot therefore waits until those
// transactions have ended and the WAL has been read beyond them. The other tables continue in the meantime.

// currentLSN is the end of the WAL, on a primary or a standby.
const currentLSN = "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END"

// add starts reading published tables on a slot that exists already.
func (l *logReader) add(ctx context.Context, tables []*tableReader) error {
	if len(tables) == 0 {
		return nil
	}
	if err := l.reset(ctx, tables); err != nil {
		return err
	}
	rows, err := query(ctx, l.side, "SELECT CASE WHEN pg_is_in_recovery() THEN txid_snapshot_xmax(txid_current_snapshot()) ELSE txid_current() END")
	if err != nil {
		return err
	}
	xid, err := strconv.ParseUint(string(rows[0][0]), 10, 64)
	for _, r := range tables {
		if r.Snapshots {
			r.at.AwaitXID = xid
			l.Add(r)
		}
	}
	return err
}

// replace continues with a table that was replaced, or applies on_data_lost, without affecting the other tables of the slot.
func (r *tableReader) replace(ctx context.Context) error {
	l := r.log
	switch lost := (&connector.DataLost{Split: l.slot, From: uint64(l.lsn), Reason: tableReplaced}); {
	case r.sweeps(), l.Resyncs(r):
	case r.OnDataLost == connector.SkipLoss:
		r.Pending.Skipped = lost
	default:
		return l.Fail(r, lost, "take a new snapshot")
	}
	l.closeStream() // the server describes each table only once per stream
	if err := r.publish(ctx); err != nil {
		return err
	}
	err := l.add(ctx, []*tableReader{r})
	if r.Snapshots {
		l.Correct(r, "table "+r.table.name+" was replaced", true)
	}
	return err
}

// admitTables starts reading the changes of the added tables whose resync can start.
func (l *logReader) admitTables() {
	due := l.Filter(func(r *tableReader) bool { return r.AwaitsAdmission() && r.ResyncDue() })
	if len(due) == 0 || l.current.lsn != 0 || l.txn != 0 {
		return
	}
	l.closeStream()
	streamed := l.publications()
	for _, r := range due {
		r.at.Added = false
	}
	if l.bound == nil {
		l.DelayForForeignKeys(!l.source.mirrored)
	}
	if l.publications() != streamed { // checkHistory would find commits that the stream omitted
		l.at.LastCommit = lastCommit{}
	}
}

// findWriters sets inspection.writersEnded, so that an added table need not wait for unrelated transactions. A standby does not
// have the locks that reveal the writers.
func (c *check) findWriters(ctx context.Context) error {
	s := survey{queries: []string{tableWriters}, once: "SELECT pg_is_in_recovery()"}
	var waiting []*inspection
	for i := range c.tables {
		if in := &c.tables[i]; in.awaitXID != 0 {
			s.tables, waiting = append(s.tables, in.cfg.Table), append(waiting, in)
		}
	}
	if waiting == nil {
		return nil
	}
	found, standby, err := s.run(ctx, c.conn)
	for i := 0; err == nil && !isTrue(standby[0][0]) && i < len(waiting); i++ {
		in := waiting[i]
		in.writersEnded = found[i].oid == in.oid && !slices.ContainsFunc(found[i].results[0], func(v [][]byte) bool { return int32(number(v[0])-uint32(in.awaitXID)) < 0 })
	}
	return err
}
