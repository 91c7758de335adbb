package mysql

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// scanStart is the position of a snapshot before its first row.
var scanStart = json.RawMessage("{}")

// snapshotDue reports whether the scheduled snapshots can start. Catching up first lets one snapshot serve several causes.
func (l *logReader) snapshotDue() bool {
	return l.stream != nil && l.current.txn == "" && !l.stream.behind() && l.find((*tableReader).scheduled) != nil
}

func (l *logReader) startScheduledSnapshots(ctx context.Context) error {
	l.syncGTIDs()
	l.at.noteSnapshot()
	_ = l.Close()
	added := l.find(func(r *tableReader) bool { return r.at.Added }) != nil
	for _, r := range l.tables {
		if r.at.Resnapshot {
			r.at.Copying, r.at.Resnapshot, r.at.Added = scanStart, false, false
		}
	}
	l.beginSnapshot()
	if !added || l.master.maria {
		return nil
	}
	return l.withConnection(ctx, func(c *conn) error { return l.awaitVisible(ctx, c) })
}

// awaitVisible waits until a snapshot of MySQL would contain all transactions before the position. They are written to
// the binlog before they become visible.
func (l *logReader) awaitVisible(ctx context.Context, c *conn) error {
	if l.at.Made != "" {
		_, err := c.all(ctx, "SELECT WAIT_FOR_EXECUTED_GTID_SET("+text(l.at.Made)+")")
		return l.server.explain(err)
	}
	return l.each(func(r *tableReader) error {
		if !r.copying() {
			return nil
		}
		_, err := c.run(ctx, "LOCK TABLES "+r.table.name+" READ") // waits for the table's writers
		if n := numberOf(err); n == databaseDenied || n == tableDenied {
			return database.Permanent(err, "user %q needs permission to lock the table briefly before the initial snapshot; run %s", l.server.User, l.server.grant("LOCK TABLES", &table{name: quote(r.table.schema) + ".*"}))
		}
		if err == nil {
			_, err = c.run(ctx, "UNLOCK TABLES")
		}
		return l.server.explain(err)
	})
}

// beginning is a link that calls a function within its first snapshot.
type beginning struct {
	*ordered
	note func(context.Context, *conn) error // nil: it has been called
}

// Open takes the snapshot.
func (b *beginning) Open(ctx context.Context) (rows *database.RowReader, about int64, err error) {
	if rows, about, err = b.ordered.Open(ctx); err == nil && b.note != nil {
		err = b.note(ctx, b.conn)
	}
	return rows, about, err
}

// openScan starts or continues the snapshot of the table.
func (r *tableReader) openScan(ctx context.Context, note func(context.Context, *conn) error) (err error) {
	link := &beginning{ordered: &ordered{cfg: &ScanConfig{Server: r.cfg.Server, Table: r.cfg.Table, Schema: r.cfg.Schema, ExactFloats: r.cfg.ExactFloats}}, note: note}
	scan := &database.Scan{Table: "table " + string(r.cfg.Table), Log: r.cfg.Server.Log, Count: 1, Time: time.Now().UnixMicro(), Link: func() database.Ordered { return link }}
	r.scan, err = scan.Open(ctx, connector.Split{ID: "0/1"}, connector.Position(r.at.Copying))
	link.note = nil
	return err
}

// copyNext collects the next rows of the snapshot.
func (r *tableReader) copyNext(ctx context.Context) error {
	if bytes.Equal(r.at.Copying, scanStart) && r.at.Sweep.Begin(r.rows, time.Now().UnixMicro()) {
		return nil
	}
	if r.scan == nil {
		if err := r.openScan(ctx, nil); err != nil {
			return err
		}
	}
	r.at.Replaying = r.log.shared
	fetch, err := r.scan.Next(ctx)
	if connector.AtEnd(err) {
		if r.at.MustSweep && !r.at.Resnapshot && r.at.Sweep.Incomplete() && r.cfg.OnDataLost != connector.SkipLoss {
			return r.log.lostGTIDs(r.at.Sweep.Cause + ", and the new snapshot had dead letters or was too large to identify the deleted rows")
		}
		r.at.Copying, r.pending.Advanced, r.at.MustSweep = nil, true, r.at.MustSweep && r.at.Resnapshot
		r.at.Sweep.End(r.rows, time.Now().UnixMicro(), r.at.Resnapshot, &r.pending)
		return r.closeScan()
	}
	if err != nil {
		return err
	}
	r.at.Copying = json.RawMessage(fetch.After)
	copied := 0
	if fetch.Batch != nil {
		copied = fetch.Batch.Len()
	}
	r.at.Sweep.Note(copied, len(fetch.Rejected))
	r.pending.Batch, r.pending.Rejected, r.pending.Bytes, r.pending.Lag = fetch.Batch, fetch.Rejected, fetch.Bytes, fetch.Lag
	return nil
}

func (r *tableReader) closeScan() error {
	scan := r.scan
	if r.scan = nil; scan == nil {
		return nil
	}
	return scan.Close()
}

// snapshotProgress describes the snapshots that keep the tables from being consistent with each other.
func (l *logReader) snapshotProgress() string {
	if r := l.find((*tableReader).copying); r != nil {
		left := 0
		for _, other := range l.tables {
			if other.copying() {
				left++
			}
		}
		return database.SnapshotCopying(r.table.name, database.ScannedRows(connector.Position(r.at.Copying)), r.table.rows, left)
	}
	if r := l.find((*tableReader).scheduled); r != nil {
		return fmt.Sprintf(database.SnapshotScheduled, r.table.name)
	}
	if l.find((*tableReader).replaying) != nil {
		return database.SnapshotReplaying
	}
	return ""
}

// beginSnapshot decides whether checkpoints wait for the snapshots that have just started.
func (l *logReader) beginSnapshot() {
	if l.atomicSnapshot || l.bound != nil || l.find((*tableReader).copying) == nil {
		return
	}
	var relations []database.Relation
	var rows int64
	for _, r := range l.tables {
		if relations = append(relations, r.foreignKeys()); r.copying() {
			rows += max(r.table.rows, 0)
		}
	}
	l.atomicSnapshot = database.AtomicSnapshot(relations, rows)
}
