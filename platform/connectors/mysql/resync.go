package mysql

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

// ResyncDue implements cdc.Member. Every cause is found in the binlog itself.
func (*tableReader) ResyncDue() bool { return true }

// NoteResync implements cdc.Member.
func (r *tableReader) NoteResync() {
	if r.at.Resnapshot = r.at.Resyncing(); r.at.Resync.Started || !r.at.Resnapshot { // the output now depends on all earlier transactions
		r.log.syncGTIDs()
		r.log.at.noteSnapshot()
	}
}

// PlanChunk implements cdc.Member.
func (r *tableReader) PlanChunk(c *cdc.Chunk) (_ func(context.Context) error, err error) {
	l, t := r.log, r.table
	o := &ordered{cfg: &ScanConfig{Table: r.cfg.Table, Schema: r.cfg.Schema, ExactFloats: r.cfg.ExactFloats, failOnOverflow: r.cfg.FailOnOverflow}}
	if c.Rows, err = o.plan(t, r.cfg.Key); err != nil {
		return nil, err
	}
	if len(c.After) == len(o.key) { // after another primary key, the scan starts over
		o.sql += " WHERE " + o.behind(c.After)
	}
	o.sql += fmt.Sprintf(" ORDER BY %s LIMIT %d", o.places(), c.Limit)
	l.syncGTIDs()
	m, gtids, from := l.master, l.at.Made, l.stream.at
	return func(ctx context.Context) (err error) {
		defer func() {
			if err != nil { // a canceled chunk must not keep its locks
				l.chunks.hangUp()
				l.chunks = nil
			}
		}()
		if l.chunks == nil {
			l.chunks, err = l.server.connect(ctx)
		}
		if err == nil && c.AwaitCommits && !m.maria {
			err = l.server.awaitVisible(ctx, l.chunks, t, gtids)
		}
		if err != nil {
			return err
		}
		o.conn = l.chunks
		end, err := l.server.beginChunk(ctx, o.conn, m, from)
		if err != nil {
			return err
		}
		c.Reached = func() bool { return !l.stream.at.before(end) }
		return o.fill(ctx, c)
	}, nil
}

// beginChunk takes a snapshot, and returns the end of the binlog at its time, which must not precede from.
func (s *Server) beginChunk(ctx context.Context, c *conn, m *master, from spot) (end spot, err error) {
	for retry := (backoff.Policy{Initial: time.Millisecond, Max: time.Second, Timeout: outage.Timeout}).Start(); ; {
		if _, err = c.run(ctx, "START TRANSACTION WITH CONSISTENT SNAPSHOT"); err == nil {
			end, err = s.standing(ctx, c, m)
		}
		if err != nil || !end.before(from) {
			return end, err
		}
		if !retry.Wait(ctx) {
			return end, &connector.Fault{Text: fmt.Sprintf("the server at %s answers queries from an earlier state than that of its binlog", s.Address()), Err: ctx.Err()}
		}
	}
}

// fill runs the query of a chunk, and ends the snapshot.
func (o *ordered) fill(ctx context.Context, c *cdc.Chunk) error {
	rows, err := o.conn.ask(ctx, o.sql)
	key := make([]int, len(o.key))
	for i := range key {
		key[i] = o.width + i
	}
	for room := true; err == nil; {
		var values [][]byte
		values, err = rows.next()
		room = room && err == nil && c.Add(values, key)
	}
	if connector.AtEnd(err) {
		if err = rows.rows.Close(); err == nil {
			_, err = o.conn.run(ctx, "COMMIT")
		}
	}
	return err
}
