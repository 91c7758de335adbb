package mysql

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// open continues at the positions of the tables that have one, or else finds the first position.
func (l *logReader) open(ctx context.Context, tables []connector.LogTable) error {
	restored, err := l.restore(tables)
	if err != nil {
		return err
	}
	c, err := l.server.connect(ctx)
	if err != nil {
		return err
	}
	defer c.hangUp()
	if l.master, err = l.server.master(ctx, c); err != nil {
		return err
	}
	err = l.each(func(r *tableReader) error {
		err := r.describe(ctx, c)
		if err != nil && restored {
			return r.withLatestDDL(ctx, err)
		}
		return err
	})
	if err != nil {
		return err
	}
	l.advancedAt, l.parentsFirst = time.Now(), database.ParentsFirst(l.tables, (*tableReader).foreignKeys)
	if !restored {
		err = l.begin(ctx, c)
		l.beginSnapshot()
		return err
	}
	if l.at.Server != l.master.id && !l.master.maria && l.at.Made == "" {
		return l.lose(ctx, l.otherServer())
	}
	l.at.Server = l.master.id
	for i, r := range l.tables {
		if r.at.Table != "" && r.at.Table != r.table.name {
			return l.lose(ctx, &connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf("the source now reads table %s, but its position and results belong to table %s", r.table.name, r.at.Table)})
		}
		if r.at.Table = r.table.name; tables[i].After == nil && r.cfg.Start == Initial {
			r.at.Added, r.at.Resnapshot = true, true
		} else if tables[i].After == nil {
			l.at.noteSnapshot() // the table's changes start here
		}
	}
	if r := l.find((*tableReader).copying); r != nil {
		return r.openScan(ctx, nil)
	}
	return nil
}

// restore decodes the positions, and reports whether there are any.
func (l *logReader) restore(tables []connector.LogTable) (restored bool, err error) {
	for i, r := range l.tables {
		var stored storedPosition
		if after := tables[i].After; after != nil {
			if err := json.Unmarshal(after, &stored); err != nil {
				return false, fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, after, err)
			}
			if restored && !reflect.DeepEqual(stored.position, l.at) {
				return false, database.ErrPositionsDiffer
			}
			l.at, restored = stored.position, true
		}
		if r.at = stored.tablePosition; r.at.MustSweep && r.copying() {
			r.at.Copying = scanStart // the keys of the earlier rows were not checkpointed
		}
		r.at.KeepsDroppedRows = r.at.KeepsDroppedRows || tables[i].After != nil && r.at.Table == "" && !l.shared
	}
	return restored, nil
}

var errVersioned = errors.New("system-versioned tables are not supported, because the binlog contains their history rows as current rows")

// describe looks up the current definition of the table.
func (r *tableReader) describe(ctx context.Context, c *conn) error {
	t, err := r.cfg.Server.describe(ctx, c, r.cfg.Table)
	if err != nil {
		return err
	}
	if t.versioned {
		return database.Permanent(errVersioned, "table %s: %v; run ALTER TABLE %[1]s DROP SYSTEM VERSIONING, or capture another table", t.name, errVersioned)
	}
	if hasName(proxyEngines, t.engine) {
		return database.Permanent(nil, "table %s uses the engine %s, whose rows can change without binlog events for the table; capture the underlying tables instead", t.name, t.engine)
	}
	if !t.keyed(r.cfg.Key) {
		return database.Permanent(nil, "table %s has no primary key or unique index whose columns are exactly (%s)", t.name, strings.Join(r.cfg.Key, ", "))
	}
	rows, columns, err := newRowReader(t, r.cfg.Schema, r.cfg.Key, r.cfg.ExactFloats)
	if err != nil {
		return err
	}
	for _, column := range columns {
		if err := column.checkCapturable(); err != nil {
			return err
		}
		if err := r.log.master.loadRepertoire(ctx, c, column.chars); err != nil {
			return r.cfg.Server.explain(err)
		}
	}
	if r.rows != nil { // it may hold rows already
		r.rows.Columns = rows.Columns
	} else {
		r.rows = rows
	}
	r.table = t
	return r.warnOfCascades(ctx, c)
}

// begin finds the first position. It checks that the binlog can be read before it starts a long snapshot.
func (l *logReader) begin(ctx context.Context, c *conn) error {
	l.at.Unlogged = nil
	if err := l.reset(ctx, c); err != nil {
		return err
	}
	f, err := l.server.follow(ctx, l.master, l.at, l.captured)
	if err != nil {
		return err
	}
	_, err = f.next(ctx)
	f.close()
	first := l.find((*tableReader).copying)
	switch {
	case err != nil || first == nil:
	case l.master.maria: // reports the position of a snapshot
		err = first.openScan(ctx, l.reset)
	default:
		if err = l.awaitVisible(ctx, c); err == nil {
			err = first.openScan(ctx, nil)
		}
	}
	if err == nil {
		l.identifyPosition(ctx)
		l.at.noteSnapshot()
	}
	return err
}

// reset moves the position to the end of the binlog, or in MariaDB to the connection's snapshot, and schedules the
// initial snapshots.
func (l *logReader) reset(ctx context.Context, c *conn) error {
	unlogged := l.at.Unlogged // from before the snapshot
	end, err := l.server.standing(ctx, c, l.master)
	if err == nil {
		l.at, err = l.server.position(ctx, c, l.master, end)
	}
	l.at.Unlogged = unlogged
	if err != nil {
		return err
	}
	err = l.each(func(r *tableReader) error { // afterward, so that the binlog has any later DDL
		err := r.describe(ctx, c)
		if r.at = (tablePosition{Table: r.table.name, Columns: r.table.definitions()}); r.cfg.Start == Initial {
			r.at.Copying = scanStart
		}
		return err
	})
	if err != nil {
		return err
	}
	return l.checkBinlog(ctx, c)
}

// skipsLoss reports whether the options of all tables allow new snapshots in place of lost changes.
func (l *logReader) skipsLoss() bool {
	return l.find(func(r *tableReader) bool { return r.cfg.OnDataLost != connector.SkipLoss }) == nil
}

// lose applies on_data_lost to changes that cannot be read: it fails, or starts over with new snapshots.
func (l *logReader) lose(ctx context.Context, lost *connector.DataLost) error {
	if !l.skipsLoss() {
		return l.lostChanges(lost)
	}
	l.server.Log.Warn("changes were lost; taking a new snapshot", "of", l.name(), "error", lost)
	l.atomicSnapshot = true
	for _, r := range l.tables {
		r.pending.Skipped = lost
	}
	return l.withConnection(ctx, func(c *conn) error { return l.begin(ctx, c) })
}

// lostChanges returns the error for changes that cannot be read. With on_data_lost = skip, Next takes new snapshots.
func (l *logReader) lostChanges(lost *connector.DataLost) error {
	if !l.skipsLoss() {
		lost.Reason += "; set on_data_lost = skip to take a new snapshot"
	}
	return database.Unrecoverable(lost)
}
