package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// logReader reads the snapshots of its tables, and then their changes through one replication slot.
//
// The first snapshot is the one that the slot exports, so the WAL continues exactly where it ends. After a restart, and
// for a table that is added later, rows come from a newer snapshot. Replaying the WAL briefly reverts those rows, and
// they equal the database again once the WAL has been read up to the time of that snapshot.
type logReader struct {
	source *Capture // of the first table, which receives the committed positions
	server *Server
	slot   string
	tables []*tableReader
	// parentsFirst are the tables in the order of their snapshots, so that a sink with the same foreign keys accepts the rows.
	parentsFirst []*tableReader
	bound        *bound // nil: the reader is not held
	// shared is set if checkpoints are taken only between transactions, and tables can be added.
	shared bool

	side *pgconn.PgConn // for snapshots and catalog queries
	// keeper is the connection that owns a temporary slot. No other connection can read that slot.
	keeper *pgconn.PgConn

	at  logPlace // its LSN and Txn are only set in encoded positions
	lsn lsn
	txn lsn // the transaction of which at.Rows changes have been delivered; 0: none

	snapshot *snapshot // nil: none is open
	stream   *stream
	current  transaction

	confirmed   lsn       // the position to which this reader has advanced the slot
	confirmedAt time.Time // of the last attempt
	marked      bool      // the slot's marker has been checked

	foreignSlotChecked time.Time

	advanced   lsn // the position of the last fetch that requested a checkpoint
	advancedAt time.Time
	nextAudit  int  // the table whose catalog entries are checked next
	drained    bool // the last fetch reported it
	trouble    database.ReadRetry
	saved      []tablePlace // the positions to return to if a read fails

	atomicSnapshot bool // checkpoints wait for the running snapshot
	delay          database.CheckpointDelay
	delayed        bool // the last fetch reported that checkpoints have to wait
}

// tableReader is the part of a logReader that belongs to one table.
type tableReader struct {
	cfg   *CaptureConfig
	log   *logReader
	table *table
	rows  *rowReader
	at    tablePlace
	bound *bound // nil: the table is not held

	publication  string // the one that contains the table
	storedValues bool   // see connector.LogTable
	timeColumns  []int  // see Capture.RejectsNullIn
	page         *page  // of the snapshot; nil: none has been requested
	changes      changes
	pending      database.Pending

	identityWarning string // the last warning of warnOfUnidentifiedPartitions
	insertsOnly     bool   // the publication of a preview omits updates and deletes on purpose

	audited time.Time // when the catalog was last checked
	polled  time.Time // when the running transactions were last checked
	// recheck is the time of an extra catalog check, for which checkpoints wait because the table may have been rewritten.
	recheck time.Time
}

// name describes what is read, for messages.
func (l *logReader) name() string {
	if len(l.tables) == 1 {
		return "table " + string(l.tables[0].cfg.Table)
	}
	return "database " + l.server.Database
}

// wrap names the table in an error, unless it is the only one.
func (r *tableReader) wrap(err error) error {
	if err == nil || len(r.log.tables) == 1 {
		return err
	}
	return database.InTable(string(r.cfg.Table), r.log.server.explain(err))
}

// each calls do for every table, until it fails.
func (l *logReader) each(do func(*tableReader) error) error {
	for _, r := range l.tables {
		if err := do(r); err != nil {
			return r.wrap(err)
		}
	}
	return nil
}

// find returns the first table in snapshot order that satisfies a condition, or nil.
func (l *logReader) find(condition func(*tableReader) bool) *tableReader {
	tables := l.parentsFirst
	if tables == nil { // they have not been described yet
		tables = l.tables
	}
	if i := slices.IndexFunc(tables, condition); i >= 0 {
		return tables[i]
	}
	return nil
}

func (r *tableReader) foreignKeys() database.Relation { return r.table.foreignKeys() }

func (r *tableReader) copying() bool { return r.at.Copying }

// Progress implements connector.LogReader.
func (l *logReader) Progress() connector.LogProgress {
	at := l.at
	if at.LSN, at.Txn = l.lsn.String(), ""; l.txn != 0 {
		at.Txn = l.txn.String()
	}
	places := make([]place, len(l.tables))
	for i, r := range l.tables {
		places[i] = place{at, r.at}
	}
	l.delayed = l.delaysCheckpoints()
	return connector.LogProgress{Positions: database.EncodePositions(places), InTransaction: l.txn != 0 || l.delayed, Snapshot: l.snapshotProgress()}
}

// delaysCheckpoints reports whether checkpoints wait for a new snapshot, or for the catalog check that may schedule one.
func (l *logReader) delaysCheckpoints() bool {
	inconsistent := l.atomicSnapshot || l.find((*tableReader).awaitsRecheck) != nil
	return l.delay.Active(l.shared && inconsistent && l.holdState() == connector.BeforeHold)
}

// Next implements connector.LogReader.
func (l *logReader) Next(ctx context.Context) (connector.LogFetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.LogFetch{}, err
		}
		if state := l.holdState(); state != connector.BeforeHold {
			for _, r := range l.tables {
				r.pending.Hold = state
			}
			return l.flush(false), nil
		}
		restore := l.save()
		drained, err := l.read(ctx)
		if errors.Is(err, errMaintenanceDue) {
			l.trouble.Over()
			continue
		}
		if err == nil {
			l.trouble.Over()
			return l.flush(drained), nil
		}
		restore()
		_ = l.Close()
		if err = l.server.explain(err); !l.source.cfg.Passing { // a temporary slot has ended with its connection
			err = l.trouble.Wait(ctx, l.server.Log, l.name(), err)
		}
		if err != nil {
			return connector.LogFetch{}, fmt.Errorf("cannot read changes from %s: %w", l.name(), err)
		}
	}
}

// save returns a function that discards everything that is read from now on.
func (l *logReader) save() (restore func()) {
	at, from, txn := l.at, l.lsn, l.txn
	l.saved = l.saved[:0]
	for _, r := range l.tables {
		l.saved = append(l.saved, r.at)
	}
	return func() {
		l.at, l.lsn, l.txn = at, from, txn
		for i, r := range l.tables {
			r.at, r.audited, r.recheck = l.saved[i], time.Time{}, time.Now()
			r.pending.Discard(r.rows.RowReader)
		}
	}
}

// read collects the next rows of a snapshot or of the WAL, and reports whether the WAL has been read to its end.
func (l *logReader) read(ctx context.Context) (drained bool, err error) {
	if l.find((*tableReader).copying) == nil {
		if l.stream == nil && !l.source.cfg.Passing {
			err = l.checkHistory(ctx)
		}
		if err == nil && l.find((*tableReader).copying) == nil {
			err = l.maintain(ctx)
		}
		if err != nil {
			return false, err
		}
		if l.delayed && !l.delaysCheckpoints() { // a checkpoint may be waiting
			return l.drained, nil
		}
	}
	if r := l.find((*tableReader).copying); r != nil {
		err := r.copyNext(ctx)
		r.pending.Unordered = r.pending.Batch != nil || r.rows.Len() > 0
		return false, r.wrap(err)
	}
	return l.follow(ctx)
}

// flush returns what has been collected.
func (l *logReader) flush(drained bool) (f connector.LogFetch) {
	if l.drained = drained; l.advanceDue() {
		l.tables[0].pending.Advanced = true
		l.advanced, l.advancedAt = l.lsn, time.Now()
	}
	if l.atomicSnapshot && l.snapshotProgress() == "" { // the same migration may have rewritten other tables
		l.atomicSnapshot = false
		for _, r := range l.tables {
			r.recheck = time.Now()
		}
	}
	for i, r := range l.tables {
		if r.rows.Len() > 0 {
			l.delay.NoteRows()
		}
		r.pending.Flush(&f, i, r.rows.RowReader, drained && !r.at.Added)
	}
	f.LogProgress = l.Progress()
	return f
}

// advanceDue reports whether the position has moved enough to deserve a checkpoint, which lets the slot advance.
func (l *logReader) advanceDue() bool {
	return l.lsn > l.advanced+moveBytes || l.lsn > l.advanced && time.Since(l.advancedAt) >= moveEvery
}

// aside returns the connection for queries.
func (l *logReader) aside(ctx context.Context) (*pgconn.PgConn, error) {
	if l.side == nil || l.side.IsClosed() {
		var err error
		if l.side, err = l.server.connect(ctx, nil); err != nil {
			l.side = nil
			return nil, err
		}
	}
	return l.side, nil
}

// Close closes the connections. The reader can continue afterward.
func (l *logReader) Close() error {
	l.confirmLast()
	l.closeStream()
	hangUp(l.side)
	hangUp(l.keeper)
	l.side, l.keeper, l.snapshot = nil, nil, nil
	for _, r := range l.tables {
		r.page = nil
	}
	return nil
}

func (l *logReader) closeStream() {
	if l.stream != nil {
		l.stream.close()
		l.stream, l.current.lsn = nil, 0
	}
}
