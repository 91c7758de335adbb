package mysql

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// The changes of a mirrored table without a key are not idempotent. Its snapshot therefore replaces all rows, cannot be resumed,
// and records its exact position in the binlog, up to which the reader skips the table's changes.

func (r *tableReader) keyless() bool { return len(r.cfg.Key) == 0 }

// Recopy implements cdc.Member.
func (r *tableReader) Recopy() {
	r.log.syncGTIDs()
	r.log.Disconnect()
	r.at.Copying = scanStart
}

// inSnapshot reports whether the snapshot contains the current transaction.
func (r *tableReader) inSnapshot() bool {
	if r.at.Contains == nil {
		return false
	}
	if r.log.syncGTIDs(); r.log.at.compareTransactions(r.at.Contains) >= 0 {
		r.at.Contains = nil
	}
	return r.at.Contains != nil
}

// copyKeyless collects the next rows of the snapshot.
func (r *tableReader) copyKeyless(ctx context.Context) error {
	if r.whole == nil {
		if err := r.beginKeyless(ctx); err != nil {
			return err
		}
	}
	defer r.whole.conn.interrupt(ctx)()
	read, now := database.ScannedRows(connector.Position(r.at.Copying)), time.Now().UnixMicro()
	for !r.Rows.Full(&r.Pending.Fetch) {
		values, err := r.whole.next()
		if connector.AtEnd(err) {
			r.at.Copying = nil
			r.EndSnapshot()
			return r.closeScan()
		} else if err != nil {
			return err
		}
		for _, v := range values {
			r.Pending.Bytes += len(v)
		}
		read++
		if err := r.Rows.Row(values); err != nil {
			r.Pending.Rejected = append(r.Pending.Rejected, r.Rows.Reject(values, uint64(read), r.table.name, err))
		} else {
			r.Rows.EndReadChange(now, uint64(read), 0, batch.Insert)
		}
	}
	r.at.Copying = fmt.Appendf(nil, `{"read":%d}`, read)
	return nil
}

func (r *tableReader) beginKeyless(ctx context.Context) error {
	l := r.log
	_, columns, err := newRowReader(r.table, r.cfg.Schema, nil, true)
	if err != nil {
		return err
	}
	c, err := l.server.connect(ctx)
	if err != nil {
		return err
	}
	var at position
	err = l.withConnection(ctx, func(locker *conn) (err error) {
		if !l.master.maria || !r.table.atomic { // only MariaDB reports the position of a snapshot
			_, err = locker.run(ctx, "LOCK TABLES "+r.table.name+" READ")
		}
		var end spot
		if err == nil {
			end, err = l.server.beginChunk(ctx, c, l.master, l.current.at)
		}
		if err == nil {
			at, err = l.server.position(ctx, c, l.master, end)
		}
		if err == nil && r.table.atomic {
			_, err = locker.run(ctx, "UNLOCK TABLES")
		}
		if err == nil {
			r.whole, err = c.ask(context.WithoutCancel(ctx), "SELECT "+reading(columns)+" FROM "+r.table.name)
		}
		return err
	})
	if l.current.at = (spot{}); err != nil { // the next attempt can reach another server
		c.hangUp()
		return err
	}
	r.at.Copying, r.at.Contains, r.at.Replaying = scanStart, &at, true
	r.AppendKind(frame.KindMark)
	r.AppendKind(batch.Truncate)
	return nil
}
