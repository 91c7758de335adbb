package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// logReader reads the snapshots of its tables, and then their changes through one binlog connection.
//
// The binlog is read from the time of the first snapshot. Other tables, and the rest of a table after a restart, are
// read from newer snapshots. Replaying the binlog briefly reverts those rows, and they equal the database again once
// the binlog has been read up to the time of the last snapshot.
type logReader struct {
	server *Server
	master *master
	tables []*tableReader
	// parentsFirst are the tables in the order of their snapshots, so that a sink with the same foreign keys accepts the rows.
	parentsFirst []*tableReader
	bound        *storedPosition // nil: the reader is not held
	// boundScheduled is set if the original pipeline has yet to take a new snapshot at the bound.
	boundScheduled bool
	// shared is set if checkpoints are taken only between transactions, and tables can be added.
	shared bool

	at      position
	stream  *stream
	current transaction
	side    *conn // for lookups; nil until one is needed
	// programs is nil until it is needed, and after any statement that may have changed it.
	programs storedPrograms

	replicationChecked time.Time

	advanced   spot // the position of the last fetch that requested a checkpoint
	advancedAt time.Time
	drained    bool // the last fetch reported it
	trouble    database.ReadRetry
	saved      []tablePosition // the positions to return to if a read fails

	atomicSnapshot bool // checkpoints wait for the running snapshot
	delay          database.CheckpointDelay
	delayed        bool // the last fetch reported that checkpoints have to wait
}

// tableReader is the part of a logReader that belongs to one table.
type tableReader struct {
	cfg   *CaptureConfig
	log   *logReader
	table *table
	rows  *database.RowReader
	at    tablePosition

	scan     connector.Reader // of the snapshot; nil: it is not open
	changes  changes
	unusable bool     // the table could not be captured when it was last described
	cascades []string // the foreign keys that were reported
	pending  database.Pending

	alteredBy string // the latest DDL statement that has been read
}

// name describes what is read, for messages.
func (l *logReader) name() string {
	if len(l.tables) == 1 {
		return "table " + string(l.tables[0].cfg.Table)
	}
	return "server " + l.server.Address()
}

// each calls do for every table, until it fails. The error names the table, unless it is the only one.
func (l *logReader) each(do func(*tableReader) error) error {
	for _, r := range l.tables {
		switch err := do(r); {
		case err == nil:
		case len(l.tables) == 1:
			return err
		default:
			return database.InTable(string(r.cfg.Table), l.server.explain(err))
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

func (r *tableReader) copying() bool       { return r.at.Copying != nil }
func (r *tableReader) scheduled() bool     { return r.at.Resnapshot }
func (r *tableReader) replaying() bool     { return r.at.Replaying }
func (r *tableReader) inTransaction() bool { return r.at.Txn != "" }
func (r *tableReader) hasNotice() bool     { return r.pending.HasNotice() }

// syncGTIDs copies the GTIDs that have been read into the position.
func (l *logReader) syncGTIDs() {
	if l.current.made != nil {
		l.at.Made = l.current.made.String()
	}
}

// position returns a copy of the position.
func (l *logReader) position() position {
	l.syncGTIDs()
	at := l.at
	at.GTIDs = slices.Clone(at.GTIDs)
	return at
}

// Progress implements connector.LogReader.
func (l *logReader) Progress() connector.LogProgress {
	at, positions := l.position(), make([]storedPosition, len(l.tables))
	for i, r := range l.tables {
		positions[i] = storedPosition{at, r.at}
	}
	l.delayed = l.delaysCheckpoints()
	return connector.LogProgress{Positions: database.EncodePositions(positions), InTransaction: l.find((*tableReader).inTransaction) != nil || l.delayed, Snapshot: l.snapshotProgress()}
}

// delaysCheckpoints reports whether checkpoints wait for a new snapshot.
func (l *logReader) delaysCheckpoints() bool {
	return l.delay.Active(l.shared && l.atomicSnapshot && l.holdState() == connector.BeforeHold)
}

// Next implements connector.LogReader.
func (l *logReader) Next(ctx context.Context) (connector.LogFetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.LogFetch{}, err
		}
		if l.snapshotDue() {
			if err := l.startScheduledSnapshots(ctx); err != nil {
				return connector.LogFetch{}, err
			}
		}
		if r := l.find((*tableReader).copying); r != nil {
			if err := r.copyNext(ctx); err != nil {
				return connector.LogFetch{}, err
			}
			r.pending.Unordered = r.pending.Batch != nil || r.rows.Len() > 0
			return l.flush(false), nil
		}
		if state := l.holdState(); state != connector.BeforeHold {
			for _, r := range l.tables {
				r.pending.Hold = state
			}
			return l.flush(false), nil
		}
		restore := l.save()
		drained, err := l.follow(ctx)
		if err == nil {
			l.trouble.Over()
			return l.flush(drained), nil
		}
		restore()
		_ = l.Close()
		if lost, ok := errors.AsType[*connector.DataLost](err); ok && l.skipsLoss() {
			err = l.lose(ctx, lost)
		}
		if err == nil {
			continue
		}
		if err := l.trouble.Wait(ctx, l.server.Log, l.name(), l.server.explain(err)); err != nil {
			return connector.LogFetch{}, fmt.Errorf("cannot read changes from %s: %w", l.name(), err)
		}
	}
}

// save returns a function that discards everything that is read from now on.
func (l *logReader) save() (restore func()) {
	at := l.position()
	l.saved = l.saved[:0]
	for _, r := range l.tables {
		l.saved = append(l.saved, r.at)
	}
	return func() {
		l.at = at
		for i, r := range l.tables {
			r.at = l.saved[i]
			r.pending.Discard(r.rows)
		}
	}
}

// flush returns what has been collected.
func (l *logReader) flush(drained bool) (f connector.LogFetch) {
	if l.drained = drained; l.advanceDue() {
		l.tables[0].pending.Advanced = true
		l.advanced, l.advancedAt = l.current.at, time.Now()
	}
	l.atomicSnapshot = l.atomicSnapshot && l.snapshotProgress() != ""
	for i, r := range l.tables {
		if r.pending.Batch != nil || r.rows.Len() > 0 {
			l.delay.NoteRows()
		}
		r.pending.Flush(&f, i, r.rows, drained)
	}
	f.LogProgress = l.Progress()
	return f
}

func (l *logReader) advanceDue() bool {
	return l.current.at != l.advanced && time.Since(l.advancedAt) >= advanceEvery
}

// aside returns the connection for queries.
func (l *logReader) aside(ctx context.Context) (_ *conn, err error) {
	if l.side == nil {
		l.side, err = l.server.connect(ctx)
	}
	return l.side, err
}

// Close closes the connections. The reader can continue afterward.
func (l *logReader) Close() error {
	if l.stream != nil {
		l.stream.close()
	}
	l.side.hangUp()
	l.stream, l.side, l.current.made = nil, nil, nil // the position has the GTIDs that were emitted
	return l.each((*tableReader).closeScan)
}
