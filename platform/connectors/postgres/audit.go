package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// useTable checks that the WAL reports the changes of a table, and plans how its rows are read.
func (r *tableReader) useTable(t *table) error {
	if old := r.at.Catalog; old != nil && t.oid != r.at.Table && old.Requested == t.requested && old.Resolved != t.name {
		return shadowedName(t.requested, t.name, old.Resolved)
	}
	if t.inherited {
		return connector.Permanentf(nil, "table %s has child tables (INHERITS), and changes to child tables are not published under the parent table; use declarative partitioning, or read only tables that have no child tables", t.name)
	}
	if err := t.checkIdentity(r.cfg.Key); err != nil {
		return err
	}
	if err := r.cfg.Collations.Check(t.name, t.nativeType); err != nil {
		return err
	}
	rows, err := r.planRows(t)
	if err != nil {
		return err
	}
	if r.rows == nil {
		r.rows, r.Rows = rows, rows.RowReader
	}
	r.rows.Columns, r.rows.kinds = rows.Columns, rows.kinds
	if t.rowSecurity && (r.table == nil || !r.table.rowSecurity) {
		r.Pending.Warning = r.rowSecurityText(t)
	}
	if r.Mirrored && r.table != nil && (r.table.types != t.types || !slices.Equal(r.table.names(), t.names())) {
		r.cfg.onAlter()
	}
	r.table = t
	return nil
}

func (r *tableReader) rowSecurityText(t *table) string {
	user := r.cfg.Server.User
	return fmt.Sprintf("row-level security hides rows of table %s from user %q, so Weir cannot take snapshots or query their TOAST values; run ALTER ROLE %s BYPASSRLS", t.name, user, quote(user))
}

const tableReplaced = "the table was replaced by another table with the same name"

// checkNow checks tables on the reader's goroutine.
func (l *logReader) checkNow(ctx context.Context, tables []*tableReader, locks lockPolicy) (c *check, err error) {
	c = l.newCheck(tables)
	if c.conn, err = l.aside(ctx); err == nil {
		err = c.run(ctx, locks)
	}
	return c, err
}

// accept validates the definition that a check has found. It returns a reason if the slot has missed changes.
func (r *tableReader) accept(in *inspection) (lost string, err error) {
	if in.table == nil {
		return "", in.err
	}
	if err = cmp.Or(r.useTable(in.table), in.err); err != nil {
		return "", err
	}
	switch {
	case in.table.oid != r.at.Table:
		return tableReplaced, nil
	case in.published == nil:
		return fmt.Sprintf("publication %s was dropped", r.publication), nil
	}
	if in.rules != nil && !in.rules.Equal(r.cfg.rules) {
		r.cfg.onAlter()
	}
	r.warnOfUnidentifiedPartitions(in.unidentified)
	if r.markExact(in.now); in.old != nil && in.now.Publication.differs(in.old.Publication) {
		lost = fmt.Sprintf("publication %s was altered or recreated, so it may have omitted changes", r.publication)
	}
	return lost, r.checkPublication(in.published)
}

// apply corrects or skips the changes that a check has found, or fails.
func (l *logReader) apply(ctx context.Context, c *check) error {
	for i := range c.tables {
		in := &c.tables[i]
		r := in.reader
		if errors.Is(in.err, errAltering) && c.locks == skipLocked {
			r.blocked = r.recheck != 0
			continue
		}
		if r.blocked = false; r.recheck <= c.number {
			r.recheck = 0
		}
		lost, err := r.accept(in)
		switch {
		case err != nil:
			err = r.withDDL(ctx, err)
		case lost != "" && r.Mirrored && in.now != nil && in.now.Publication.Version == in.old.Publication.Version: // it was unpublished for a while
			err = r.replace(ctx)
		case lost == tableReplaced && (len(l.Tables) > 1 || r.sweeps() || l.Resyncs(r)):
			err = r.withDDL(ctx, r.replace(ctx))
		case lost != "":
			for _, other := range l.Tables {
				other.requireCheck()
			}
			return r.withDDL(ctx, l.restart(ctx, &connector.DataLost{Reason: lost}))
		default:
			err = r.applyFindings(in)
			r.protectMirroredWriters(ctx, in.unidentified)
		}
		if err != nil {
			return l.Blame(r, err)
		}
	}
	return nil
}

// sweeps reports whether a resync corrects a table that was replaced or emptied. Otherwise, OnDataLost applies.
func (r *tableReader) sweeps() bool { return r.log.Shared && r.Snapshots && !r.cfg.TruncateLosesData }

func (r *tableReader) applyFindings(in *inspection) error {
	removed := in.emptied
	if len(removed) > 0 && r.sweeps() {
		in.changed, in.stale, removed = append(in.changed, removed...), true, nil
	}
	for _, name := range in.dropped {
		removed = append(removed, "partition "+name+" was dropped or detached")
	}
	if len(removed) > 0 {
		if err := r.rowsRemoved(r.log.lsn, strings.Join(removed, ", ")); err != nil {
			return err
		}
		r.resyncAfter(in.now.wal)
	}
	if len(in.changed) > 0 {
		r.correct(in.now.wal, &in.findings)
	}
	r.Pending.Advanced = r.Pending.Advanced || in.now.differs(r.at.Catalog) // a backfill may be waiting for the new state
	r.at.Catalog = in.now.withWrites(in.old, r.at.Catalog)
	return nil
}

// correct schedules a resync for when the WAL has been read up to the given position.
func (r *tableReader) correct(after lsn, f *findings) {
	r.log.Correct(r, fmt.Sprintf("table %s changed without WAL records (%s)", r.table.name, strings.Join(f.changed, ", ")), f.stale)
	r.resyncAfter(after)
}

func (r *tableReader) resyncAfter(at lsn) {
	if r.at.Resyncing() {
		r.at.SnapshotAfter = max(r.at.SnapshotAfter, uint64(at))
	}
}

// rowsRemoved applies on_data_lost to rows that were deleted without being named in the WAL.
func (r *tableReader) rowsRemoved(at lsn, cause string) error {
	return r.log.LoseRows(r, &connector.DataLost{Split: r.log.slot, From: sequence(at), Reason: cause},
		fmt.Sprintf(" at LSN %s; the WAL does not identify the deleted rows, so they remain in the results", at))
}
