package mysql

import (
	"context"
	"encoding/json"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// scanStart is the position of a snapshot before its first row.
var scanStart = json.RawMessage("{}")

// awaitSnapshots calls awaitVisible for the tables whose initial snapshot follows.
func (l *logReader) awaitSnapshots(ctx context.Context, c *conn) error {
	for _, r := range l.Filter((*tableReader).Copying) {
		if err := l.server.awaitVisible(ctx, c, r.table, l.at.Made); err != nil || l.at.Made != "" {
			return l.Blame(r, err)
		}
	}
	return nil
}

// awaitVisible waits until a snapshot of MySQL would contain a set of GTIDs, or without GTIDs all logged changes of a table.
// Transactions are written to the binlog before they become visible.
func (s *Server) awaitVisible(ctx context.Context, c *conn, t *table, gtids string) error {
	if gtids != "" {
		_, err := c.all(ctx, "SELECT WAIT_FOR_EXECUTED_GTID_SET("+text(gtids)+")")
		return s.explain(err)
	}
	_, err := c.run(ctx, "LOCK TABLES "+t.name+" READ") // waits for the table's writers
	if n := numberOf(err); n == databaseDenied || n == tableDenied {
		return connector.Permanentf(err, "user %q needs permission to lock the table briefly before the initial snapshot; run %s", s.User, s.grant("LOCK TABLES", &table{name: quote(t.schema) + ".*"}))
	}
	if err == nil {
		_, err = c.run(ctx, "UNLOCK TABLES")
	}
	return s.explain(err)
}

// beginning is a link that calls a function within its first snapshot.
type beginning struct {
	*ordered
	note func(context.Context, *conn) error // nil if it has been called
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
	if r.keyless() { // its snapshot has a position of its own
		return nil
	}
	cfg := &ScanConfig{Server: r.cfg.Server, Table: r.cfg.Table, Schema: r.cfg.Schema, ExactFloats: r.cfg.ExactFloats, failOnOverflow: r.cfg.FailOnOverflow, upsertKey: r.cfg.Key}
	link := &beginning{ordered: &ordered{cfg: cfg}, note: note}
	scan := &database.Scan{Table: "table " + string(r.cfg.Table), Log: r.cfg.Server.Log, Count: 1, Time: time.Now().UnixMicro(), Link: func() database.Ordered { return link }}
	r.scan, err = scan.Open(ctx, connector.Split{ID: "0/1"}, connector.Position(r.at.Copying))
	link.note = nil
	return err
}

// CopyNext implements cdc.Member.
func (r *tableReader) CopyNext(ctx context.Context) error {
	if r.keyless() {
		r.at.Copying = nil
		r.log.Correct(r, "the table is new", true)
		return nil
	}
	if r.scan == nil {
		if err := r.openScan(ctx, nil); err != nil {
			return err
		}
	}
	r.at.Replaying = r.log.Shared
	fetch, err := r.scan.Next(ctx)
	if connector.AtEnd(err) {
		r.at.Copying = nil
		r.EndSnapshot()
		return r.closeScan()
	}
	if err != nil {
		return err
	}
	r.at.Copying = json.RawMessage(fetch.After)
	r.Pending.Batch, r.Pending.Rejected, r.Pending.Bytes, r.Pending.Lag = fetch.Batch, fetch.Rejected, fetch.Bytes, fetch.Lag
	return nil
}

func (r *tableReader) closeScan() error {
	scan := r.scan
	if r.scan = nil; scan == nil {
		return nil
	}
	return scan.Close()
}
