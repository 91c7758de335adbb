package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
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
	lsn     lsn   // of the commit; 0 if no transaction is being read
	time    int64 // of the commit
	xid     uint32
	n       int // its changes so far
	given   int // how many of them were delivered before the connection was made
}

// connect starts streaming at the position.
func (l *logReader) connect(ctx context.Context) (err error) {
	if !l.Once {
		if err := l.checkHistory(ctx); err != nil {
			return err
		}
	}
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
		lost := &connector.DataLost{Split: l.slot, From: uint64(l.lsn), Reason: fmt.Sprintf("the WAL position belongs to a different server: the system identifier is %s, expected %s", system, l.at.System)}
		if len(l.Filter(l.Resyncs)) < len(l.Tables) {
			return connector.Unrecoverable(lost)
		}
		if err := l.restart(ctx, lost); err != nil {
			return err
		}
		return l.connect(ctx)
	}
	if !l.marked { // the position comes from this slot, and no other client is reading it
		if err := l.markSlot(ctx); err != nil {
			return err
		}
	}
	l.current.lsn, l.Drained, l.byOID = 0, false, map[uint32][]*tableReader{}
	l.partitioned = l.Filter(func(r *tableReader) bool { return r.table.relation == 'p' })
	for _, r := range l.Tables {
		r.changes.columns, l.byOID[r.table.id] = nil, append(l.byOID[r.table.id], r)
		r.changes.forgetHeld()
	}
	return nil
}

// Follow implements cdc.Driver.
func (l *logReader) Follow(ctx context.Context) error {
	defer l.stream.interrupt(ctx)()
	if err := l.Collect(ctx, l.stream.in); err != nil {
		return err
	}
	return l.Each(func(r *tableReader) error {
		if err := r.settle(ctx); err != nil {
			return err
		}
		return r.awaitSkippedRows(ctx)
	})
}

// Step implements cdc.Driver.
func (l *logReader) Step(ctx context.Context) error {
	message, at, err := l.stream.next()
	if message != nil {
		return l.take(ctx, message, at)
	}
	if err == nil && l.current.lsn == 0 {
		l.advanceTo(at)
	}
	return err
}

// take handles a message.
func (l *logReader) take(ctx context.Context, message []byte, at lsn) error {
	c := &l.current
	m := &c.message
	if err := m.decode(message); err != nil {
		return err
	}
	for _, r := range l.partitioned {
		r.notePartition(m)
	}
	// The offset within a transaction of a mirror must not depend on its current tables.
	tables, counted := l.byOID[m.relation], l.source.mirrored && (m.kind == msgInsert || m.kind == msgUpdate || m.kind == msgDelete || m.kind == msgTruncate)
	if counted {
		c.n++
	}
	if m.kind == msgTruncate {
		tables = l.Tables
	}
	for _, r := range tables {
		var err error
		switch {
		case !m.concerns(r.table.id), r.at.Added:
		case m.kind == msgRelation && r.Draining:
			err = r.learnStored(ctx, &m.named)
		case m.kind == msgRelation:
			r.requireCheck() // the server describes a table again after any DDL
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
			return l.Blame(r, err)
		}
	}
	if counted && c.n == bulkChanges {
		pace(l.stream.conn, bulkPacingDelay)
	}
	switch m.kind {
	case msgBegin:
		if l.bounded() && l.txn == 0 && m.lsn >= l.bound.lsn { // it commits after the bound
			l.advanceTo(m.lsn)
			if l.Hold() != connector.BeforeHold {
				return nil
			}
		}
		c.lsn, c.time, c.xid, c.n, c.given = m.lsn, m.at, m.xid, 0, 0
		if l.txn == c.lsn {
			c.given = l.at.Rows
		}
	case msgCommit:
		if l.stream.behind.Load() && m.lsn+moveBytes < l.stream.end {
			pace(l.stream.conn, bulkPacingDelay)
		} else if c.n < bulkChanges {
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
