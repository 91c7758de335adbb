package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// logReader reads the snapshots of its tables, and then their changes through one replication slot. The first snapshot is
// exported by the slot, so the WAL continues exactly where it ends.
type logReader struct {
	cdc.Log[*tableReader, tablePlace]
	maintenance

	source *Capture // which receives the committed positions
	server *Server
	slot   string
	bound  *bound // nil if the reader is not held
	// byOID are the tables of the open stream, and partitioned is a subset of them.
	byOID       map[uint32][]*tableReader
	partitioned []*tableReader

	side   *pgconn.PgConn // for initial snapshots and catalog queries
	chunks *pgconn.PgConn // for resyncs
	// keeper is the connection that has created the slot, until the stream takes it. No other connection can read a temporary slot.
	keeper *pgconn.PgConn

	at  logPlace // its LSN and Txn are only set in encoded positions
	lsn lsn
	txn lsn // the transaction of which at.Rows changes have been delivered; 0 if there is none

	snapshot *snapshot // nil if none is open
	stream   *stream
	current  transaction

	confirmed   lsn       // the position to which this reader has advanced the slot
	confirmedAt time.Time // of the last attempt
	marked      bool      // the slot's marker has been checked
	dropFailed  bool      // see dropReplacedSlot

	foreignSlotChecked time.Time

	advanced   lsn // the position of the last fetch that requested a checkpoint
	advancedAt time.Time
}

// tableReader is the part of a logReader that belongs to one table.
type tableReader struct {
	cdc.Table

	cfg   *CaptureConfig
	log   *logReader
	table *table
	rows  *rowReader
	at    tablePlace
	bound *bound // nil if the table is not held

	publication  string       // contains the table
	storedValues bool         // see connector.LogTable
	timeColumns  []int        // see Capture.RejectsNullIn
	page         *page        // of the snapshot; nil if none has been requested
	preparing    *keylessScan // nil unless a scan has yet to begin
	changes      changes

	identityWarning string // the last warning of warnOfUnidentifiedPartitions
	insertsOnly     bool   // the publication of a preview omits updates and deletes on purpose

	// recheck is the number of a check for which checkpoints wait, because the table may have been rewritten, or 0.
	recheck uint64
	blocked bool // that check had to skip the table
}

// Place implements cdc.Member.
func (r *tableReader) Place() *tablePlace { return &r.at }

// SamePlace implements cdc.Member.
func (r *tableReader) SamePlace(p *tablePlace) bool {
	at := &r.at
	return at.Position == p.Position && at.Table == p.Table && at.Copying == p.Copying && at.Copied == p.Copied && at.Catalog == p.Catalog &&
		at.SnapshotAfter == p.SnapshotAfter && at.AwaitXID == p.AwaitXID && at.Contains == p.Contains && at.Stale.All == p.Stale.All &&
		cdc.SameSlice(at.Key, p.Key) && cdc.SameSlice(at.Stale.Hashes, p.Stale.Hashes)
}

// Relation implements cdc.Member.
func (r *tableReader) Relation() database.Relation { return r.table.foreignKeys() }

// Copying implements cdc.Member.
func (r *tableReader) Copying() bool { return r.at.Copying }

// Size implements cdc.Member.
func (r *tableReader) Size() (copied, about int64) { return r.at.Copied, r.table.rows }

// Name implements cdc.Driver.
func (l *logReader) Name() string { return "database " + l.server.Database }

// Explain implements cdc.Driver.
func (l *logReader) Explain(err error) error { return l.server.explain(err) }

// Recover implements cdc.Driver. The stream can find a dropped publication before a catalog check does.
func (l *logReader) Recover(ctx context.Context, err error) error {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok && lacksPublication(pg) && (l.source.mirrored || len(l.Filter(l.Resyncs)) == len(l.Tables)) {
		return l.restart(ctx, &connector.DataLost{Reason: pg.Message + " at the position of the replication slot"})
	}
	return err
}

// lacksPublication also matches the warning with which PostgreSQL 18 omits the changes from before a publication.
func lacksPublication(pg *pgconn.PgError) bool {
	return pg.Code == undefinedObject && pg.Routine == "get_publication_oid" || pg.Routine == "LoadPublications"
}

// Cursor implements cdc.Driver.
func (l *logReader) Cursor() cdc.Cursor {
	return cdc.Cursor{Open: l.current.lsn != 0, Partial: l.txn != 0, Behind: l.stream == nil || l.stream.behind.Load(), Time: l.at.LastCommit.Time}
}

// Save implements cdc.Driver.
func (l *logReader) Save() (position any, restore func()) {
	at, from, txn := l.at, l.lsn, l.txn
	if at.LSN, at.Txn = from.String(), ""; txn != 0 {
		at.Txn = txn.String()
	}
	return at, func() { l.at, l.lsn, l.txn = at, from, txn }
}

// AdvanceDue implements cdc.Driver. A checkpoint lets the slot advance.
func (l *logReader) AdvanceDue() bool {
	return l.lsn > l.advanced+moveBytes || l.lsn > l.advanced && time.Since(l.advancedAt) >= moveEvery
}

// NoteAdvance implements cdc.Driver.
func (l *logReader) NoteAdvance() { l.advanced, l.advancedAt = l.lsn, time.Now() }

// aside returns the connection for queries.
func (l *logReader) aside(ctx context.Context) (_ *pgconn.PgConn, err error) {
	l.side, err = l.server.reuse(ctx, l.side)
	return l.side, err
}

// Disconnect implements cdc.Driver.
func (l *logReader) Disconnect() {
	interrupted := l.stopCheck()
	l.confirmLast(errors.Is(interrupted, context.Canceled))
	l.closeStream()
	hangUp(l.side)
	hangUp(l.chunks)
	hangUp(l.keeper)
	l.side, l.chunks, l.keeper, l.snapshot, l.nextAudit = nil, nil, nil, nil, time.Time{}
	for _, r := range l.Tables {
		r.page = nil
		r.requireCheck() // the consequences of the last one may be rolled back
	}
}

func (l *logReader) closeStream() {
	if l.stream != nil {
		l.stream.close()
		l.stream, l.current.lsn = nil, 0
	}
}
