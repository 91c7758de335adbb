package mysql

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/connector"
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
	unknown := func(r *tableReader) bool { return r.table == nil || !r.Mirrored || r.at.Table == "" }
	forget := l.prefetch(ctx, c, l.Filter(unknown))
	err = l.Each(func(r *tableReader) error {
		if r.Draining {
			return r.useStoredTable(ctx, c)
		}
		if !unknown(r) { // from the previous reader
			return r.useTable(ctx, c, r.table)
		}
		err := r.describe(ctx, c)
		if err != nil && restored {
			return r.withLatestDDL(ctx, err)
		}
		return err
	})
	if forget(); err != nil {
		return err
	}
	l.NoteAdvance()
	l.SortTables()
	if !restored {
		if err = l.begin(ctx, c, true); l.bound == nil {
			l.DelayForForeignKeys(true)
		}
		return err
	}
	if l.Any(func(r *tableReader) bool { return r.at.Resync.Manual && !r.at.Resync.Started }) {
		l.DelayForForeignKeys(false)
	}
	if l.at.Server != l.master.id && !l.master.maria && l.at.Made == "" {
		return l.lose(ctx, l.otherServer())
	}
	l.at.Server = l.master.id
	for i, r := range l.Tables {
		if r.at.Table != "" && r.at.Table != r.table.name {
			return l.lose(ctx, &connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf("the source now reads table %s, but its position and results belong to table %s", r.table.name, r.at.Table)})
		}
		added := tables[i].After == nil || r.Mirrored && r.at.Table == ""
		if r.at.Table = r.table.name; added && r.Snapshots {
			l.Add(r)
		} else if added {
			l.at.noteSnapshot() // the table's changes start here
		}
	}
	if r, ok := l.Find((*tableReader).Copying); ok {
		return l.Blame(r, r.openScan(ctx, nil))
	}
	return nil
}

// restore decodes the positions, and reports whether there are any.
func (l *logReader) restore(tables []connector.LogTable) (restored bool, err error) {
	for i, r := range l.Tables {
		var stored storedPosition
		if after := tables[i].After; after != nil {
			if err := json.Unmarshal(after, &stored); err != nil {
				return false, fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, after, err)
			}
			if restored && !reflect.DeepEqual(stored.position, l.at) {
				return false, cdc.ErrPositionsDiffer
			}
			l.at, restored = stored.position, true
		}
		r.at = stored.tablePosition
		l.Restore(r, r.at.Table != "", r.at.Resnapshot)
	}
	return restored, nil
}

var errVersioned = errors.New("system-versioned tables are not supported, because the binlog contains their history rows as current rows")

// describe looks up the current definition of the table.
func (r *tableReader) describe(ctx context.Context, c *conn) error {
	if r.Draining { // the stored definition does not fit the binlog
		r.EndDrain()
		return nil
	}
	t, err := r.cfg.Server.describe(ctx, c, r.cfg.Table)
	if err != nil {
		return err
	}
	if err := r.useTable(ctx, c, t); err != nil {
		return err
	}
	return r.findCascades(ctx, c)
}

// useTable checks that the binlog reports the changes of a table, and plans how its rows are read.
func (r *tableReader) useTable(ctx context.Context, c *conn, t *table) error {
	if t.versioned {
		return connector.Permanentf(errVersioned, "table %s: %v; run ALTER TABLE %[1]s DROP SYSTEM VERSIONING, or capture another table", t.name, errVersioned)
	}
	if hasName(proxyEngines, t.engine) {
		return connector.Permanentf(nil, "table %s uses the engine %s, whose rows can change without binlog events for the table; capture the underlying tables instead", t.name, t.engine)
	}
	if !r.keyless() && !t.keyed(r.cfg.Key) {
		return connector.Permanentf(nil, "table %s has no primary key or unique index whose columns are exactly (%s)", t.name, strings.Join(r.cfg.Key, ", "))
	}
	if err := r.cfg.Collations.Check(t.name, t.nativeType); err != nil {
		return err
	}
	rows, columns, err := newRowReader(t, r.cfg.Schema, r.cfg.Key, r.cfg.ExactFloats)
	if err != nil {
		return err
	}
	for i, column := range columns {
		if r.cfg.FailOnOverflow {
			rows.FailOnOverflow(i)
		}
		if err := column.checkCapturable(); err != nil {
			return err
		}
		if err := r.log.master.loadRepertoire(ctx, c, column.chars); err != nil {
			return r.cfg.Server.explain(err)
		}
	}
	if r.Rows != nil { // it may hold rows already
		r.Rows.Columns = rows.Columns
	} else {
		r.Rows = rows
	}
	r.table = t
	return nil
}

// begin finds the first position. It checks that the binlog can be read before it starts a long snapshot.
func (l *logReader) begin(ctx context.Context, c *conn, initial bool) error {
	l.at.Unlogged = nil
	reset := func(ctx context.Context, c *conn) error { return l.reset(ctx, c, initial) }
	if err := reset(ctx, c); err != nil {
		return err
	}
	f, err := l.server.follow(ctx, l.master, l.at, l.captured)
	if err != nil {
		return err
	}
	_, err = f.next(ctx)
	f.close()
	first, _ := l.Find((*tableReader).Copying)
	switch {
	case err != nil || first == nil:
	case l.master.maria: // reports the position of a snapshot
		err = first.openScan(ctx, reset)
	default:
		if err = l.awaitSnapshots(ctx, c); err == nil {
			err = first.openScan(ctx, nil)
		}
	}
	if err == nil {
		l.identifyPosition(ctx)
		l.at.noteSnapshot()
	}
	return err
}

// reset moves the position to the end of the binlog, or in MariaDB to the connection's snapshot, and schedules any
// initial snapshots.
func (l *logReader) reset(ctx context.Context, c *conn, initial bool) error {
	unlogged := l.at.Unlogged // from before the snapshot
	end, err := l.server.standing(ctx, c, l.master)
	if err == nil {
		l.at, err = l.server.position(ctx, c, l.master, end)
	}
	l.at.Unlogged = unlogged
	if err != nil {
		return err
	}
	defer l.prefetch(ctx, c, l.Tables)()
	err = l.Each(func(r *tableReader) error { // afterward, so that the binlog has any later DDL
		err := r.describe(ctx, c)
		r.at = tablePosition{Position: r.at.Position, Table: r.table.name, Columns: r.table.definitions()}
		if initial && r.Snapshots {
			r.at.Copying = scanStart
		}
		return err
	})
	if err != nil {
		return err
	}
	return l.checkBinlog(ctx, c)
}

// lose applies on_data_lost to changes that cannot be read: it fails, or continues at the end of the binlog.
func (l *logReader) lose(ctx context.Context, lost *connector.DataLost) error {
	return l.LoseLog(lost, func() error {
		return l.withConnection(ctx, func(c *conn) (err error) {
			m, err := l.server.master(ctx, c) // it can be another server
			if err != nil {
				return err
			}
			l.master = m
			return l.begin(ctx, c, false)
		})
	})
}

// gapError reports that the binlog cannot be read from the position. Recover applies on_data_lost to it.
type gapError struct {
	error
	lost *connector.DataLost
}

func (e gapError) Unwrap() error { return e.error }

func lostChanges(lost *connector.DataLost) error {
	return gapError{connector.Unrecoverable(lost), lost}
}

// Recover implements cdc.Driver.
func (l *logReader) Recover(ctx context.Context, err error) error {
	gap, ok := errors.AsType[gapError](err)
	if !ok {
		return err
	}
	if at, ok := errors.AsType[*cdc.TableError](err); ok && l.Tables[at.Table].Mirrored { // the other tables can continue
		l.Add(l.Tables[at.Table])
		return nil
	}
	return l.lose(ctx, gap.lost)
}
