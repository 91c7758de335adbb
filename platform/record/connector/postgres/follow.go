package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

const (
	// moveBytes is how much WAL without changes of the tables moves the position, so that the server can remove it. It is
	// the size of one WAL file.
	moveBytes = 16 << 20
	// moveEvery is how often the position follows smaller amounts, because a slot also holds back VACUUM.
	moveEvery = 10 * time.Second
)

// transaction is the state of reading the WAL.
type transaction struct {
	message change
	lsn     lsn   // of the commit; 0: no transaction is being read
	time    int64 // of the commit
	xid     uint32
	n       int // its changes so far
	given   int // how many of them were delivered before the connection was made

	rows, bytes int // collected for the next fetch
}

// connect starts streaming at the position.
func (l *logReader) connect(ctx context.Context) (err error) {
	by := l.keeper
	if l.keeper = nil; by == nil {
		if by, err = l.server.connect(ctx, replication); err != nil {
			return err
		}
	}
	if err := l.enableFailover(ctx, by); err != nil {
		hangUp(by)
		return err
	}
	if l.stream, err = l.server.follow(ctx, by, l.slot, l.publications(), l.lsn, &l.source.kept, l.source.report); err != nil {
		return err
	}
	if system := l.stream.system; system != l.at.System {
		l.closeStream() // without advancing that server's slot
		return database.Unrecoverable(&connector.DataLost{Split: l.slot, From: uint64(l.lsn), Reason: fmt.Sprintf("the WAL position belongs to a different server: the system identifier is %s, expected %s", system, l.at.System)})
	}
	if !l.marked { // the position comes from this slot, and no other client is reading it
		if err := l.markSlot(ctx); err != nil {
			return err
		}
	}
	l.current.lsn, l.drained = 0, false
	for _, r := range l.tables {
		r.changes.columns = nil
	}
	return nil
}

// follow collects the next changes, and reports whether the WAL has been read to its end.
func (l *logReader) follow(ctx context.Context) (drained bool, err error) {
	if l.stream == nil {
		if err := l.connect(ctx); err != nil {
			return false, err
		}
	}
	defer l.stream.interrupt(ctx)()
	c := &l.current
	c.rows, c.bytes = 0, 0
	limit := fetchsize.From(ctx)
	for _, r := range l.tables {
		r.changes.held, r.changes.lacking = r.changes.held[:0], r.changes.lacking[:0]
		clear(r.changes.heldKeys)
	}
	continued, replaying := l.txn != 0, l.find((*tableReader).replaying) != nil
	for {
		message, at, err := l.stream.next()
		if message != nil {
			err = l.take(ctx, message, at)
		} else if err == nil && c.lsn == 0 {
			l.advanceTo(at)
		}
		if err != nil {
			return false, err
		}
		idle, caughtUp := !l.stream.waits(), c.lsn == 0 && !l.stream.behind.Load()
		switch {
		case c.rows >= database.MaxBatchRows || c.bytes >= database.MaxBatchBytes || c.lsn == 0 && limit.Reached(c.rows):
		case l.shared && c.lsn != 0: // the transaction has committed, so the rest of it follows immediately
			continue
		case l.shared && continued && l.txn == 0: // a checkpoint may be waiting
		case l.holdState() != connector.BeforeHold, replaying && caughtUp, l.delayed && !l.delaysCheckpoints():
		case idle && (c.rows > 0 || l.find((*tableReader).hasNotice) != nil):
		case idle && caughtUp && !l.drained:
		case c.lsn == 0 && l.advanceDue():
		case c.rows == 0 && l.maintenanceDue():
			return false, errMaintenanceDue
		default:
			continue
		}
		return idle && caughtUp, l.each(func(r *tableReader) error {
			err := r.settle(ctx)
			r.at.Replaying = r.at.Replaying && !caughtUp
			return err
		})
	}
}

func (r *tableReader) replaying() bool { return r.at.Replaying }

func (r *tableReader) hasNotice() bool { return r.pending.HasNotice() || r.pending.Advanced }

// take handles a message.
func (l *logReader) take(ctx context.Context, message []byte, at lsn) error {
	c := &l.current
	m := &c.message
	if err := m.decode(message); err != nil {
		return err
	}
	counted := false
	for _, r := range l.tables {
		if r.table.relation == 'p' {
			r.notePartition(m)
		}
		var err error
		switch {
		case !m.concerns(r.table.id), r.at.Added:
		case m.kind == msgRelation:
			r.recheck = time.Now() // the server describes a table again after any DDL
			err = r.withDDL(ctx, r.learn(ctx, &m.named))
		default:
			if !counted {
				c.n, counted = c.n+1, true
			}
			if c.n > c.given {
				err = r.take(message, at, m)
				l.txn, l.at.Rows = c.lsn, c.n
			}
		}
		if err != nil {
			return r.wrap(err)
		}
	}
	if counted && c.n == bulkChanges {
		pace(l.stream.conn, bulkPacingDelay)
	}
	switch m.kind {
	case msgBegin:
		if l.bounded() && l.txn == 0 && m.lsn >= l.bound.lsn { // it commits after the bound
			l.advanceTo(m.lsn)
			if l.holdState() != connector.BeforeHold {
				return nil
			}
		}
		c.lsn, c.time, c.xid, c.n, c.given = m.lsn, m.at, m.xid, 0, 0
		if l.txn == c.lsn {
			c.given = l.at.Rows
		}
	case msgCommit:
		if c.n < bulkChanges {
			pace(l.stream.conn, pacingDelay)
		}
		if c.lsn >= l.txn {
			l.txn, l.at.Rows = 0, 0
		}
		c.lsn, l.lsn = 0, max(l.lsn, m.lsn)
		l.at.LastCommit = lastCommit{End: uint64(m.lsn), Time: m.at}
	}
	return nil
}

// concerns reports whether a message describes or changes a table.
func (m *change) concerns(table uint32) bool {
	switch m.kind {
	case msgRelation, msgInsert, msgUpdate, msgDelete:
		return m.relation == table
	case msgTruncate:
		return slices.Contains(m.emptied, table)
	}
	return false
}
