package mysql

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// logReader reads the snapshots of its tables, and then their changes through one binlog connection. The binlog is read from
// the time of the first snapshot, and other tables are read from newer snapshots.
type logReader struct {
	cdc.Log[*tableReader, tablePosition]

	server *Server
	master *master
	bound  *storedPosition // nil if the reader is not held
	// boundScheduled is set if the original pipeline has yet to take a new snapshot at the bound.
	boundScheduled bool

	at      position
	stream  *stream
	current transaction
	side    *conn // for lookups; nil until one is needed
	chunks  *conn // for resyncs
	// graph is nil until it is needed, and after any statement that may have changed it.
	graph    *cascadeGraph
	cascaded []cascade // of the current event

	replicationChecked time.Time

	advanced   spot // the position of the last fetch that requested a checkpoint
	advancedAt time.Time
}

// tableReader is the part of a logReader that belongs to one table.
type tableReader struct {
	cdc.Table

	cfg   *CaptureConfig
	log   *logReader
	table *table
	at    tablePosition

	scan        connector.Reader // of the snapshot; nil if it is not open
	changes     changes
	unusable    bool // the table could not be captured when it was last described
	hasCascades bool // a foreign key action can delete its rows or change captured columns

	alteredBy string // the latest DDL statement that has been read
}

// Place implements cdc.Member.
func (r *tableReader) Place() *tablePosition { return &r.at }

// SamePlace implements cdc.Member.
func (r *tableReader) SamePlace(p *tablePosition) bool {
	at := &r.at
	return at.Position == p.Position && at.Txn == p.Txn && at.Rows == p.Rows && at.Table == p.Table && at.Resnapshot == p.Resnapshot && at.Contains == p.Contains && cdc.SameSlice(at.Names, p.Names) &&
		cdc.SameSlice(at.Copying, p.Copying) && cdc.SameSlice(at.Columns, p.Columns) && cdc.SameSlice(at.Prepared, p.Prepared)
}

// Relation implements cdc.Member.
func (r *tableReader) Relation() database.Relation { return r.table.foreignKeys() }

// Copying implements cdc.Member.
func (r *tableReader) Copying() bool { return r.at.Copying != nil }

// Size implements cdc.Member.
func (r *tableReader) Size() (copied, about int64) {
	return database.ScannedRows(connector.Position(r.at.Copying)), r.table.rows
}

func (r *tableReader) inTransaction() bool { return r.at.Txn != "" }

// Name implements cdc.Driver.
func (l *logReader) Name() string { return "server " + l.server.Address() }

// Explain implements cdc.Driver.
func (l *logReader) Explain(err error) error { return l.server.explain(err) }

// syncGTIDs copies the GTIDs that have been read into the position.
func (l *logReader) syncGTIDs() {
	if l.current.made != nil {
		l.at.Made = l.current.made.String()
	}
}

// Save implements cdc.Driver.
func (l *logReader) Save() (position any, restore func()) {
	l.syncGTIDs()
	at := l.at
	at.GTIDs = slices.Clone(at.GTIDs)
	return at, func() {
		l.at = at
		l.at.GTIDs = slices.Clone(at.GTIDs)
	}
}

// Cursor implements cdc.Driver.
func (l *logReader) Cursor() cdc.Cursor {
	return cdc.Cursor{Open: l.current.txn != "", Partial: l.Any((*tableReader).inTransaction), Behind: l.stream == nil || l.stream.behind(), Time: l.current.time}
}

// AdvanceDue implements cdc.Driver.
func (l *logReader) AdvanceDue() bool {
	return l.current.at != l.advanced && time.Since(l.advancedAt) >= advanceEvery
}

// NoteAdvance implements cdc.Driver.
func (l *logReader) NoteAdvance() { l.advanced, l.advancedAt = l.current.at, time.Now() }

// MaintenanceDue implements cdc.Driver. The binlog contains all DDL, so there are no catalog checks.
func (*logReader) MaintenanceDue() bool { return false }

// aside returns the connection for queries.
func (l *logReader) aside(ctx context.Context) (_ *conn, err error) {
	if l.side == nil {
		l.side, err = l.server.connect(ctx)
	}
	return l.side, err
}

// Disconnect implements cdc.Driver.
func (l *logReader) Disconnect() {
	if l.stream != nil {
		l.stream.close()
	}
	l.side.hangUp()
	l.chunks.hangUp()
	l.stream, l.side, l.chunks, l.current.made = nil, nil, nil, nil // the position has the GTIDs that were emitted
	for _, r := range l.Tables {
		_ = r.closeScan() // it only reads
	}
}
