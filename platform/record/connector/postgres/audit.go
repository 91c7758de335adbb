package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
)

// findings are the consequences of the differences between two catalog states.
type findings struct {
	lost    string   // changes were missed, and the slot cannot supply them
	removed []string // rows were deleted without WAL records
	changed []string // rows were added or modified without WAL records; a new snapshot corrects them
	stale   bool     // a new snapshot may leave rows that no longer exist
}

// useTable checks that the WAL reports the changes of a table, and plans how its rows are read.
func (r *tableReader) useTable(t *table) error {
	if old := r.at.Catalog; old != nil && t.oid != r.at.Table && old.Requested == t.requested && old.Resolved != t.name {
		return database.Permanent(nil, "the name %s now refers to table %s instead of %s; rename that table or restore the user's search path, or qualify the name with a schema",
			t.requested, t.name, old.Resolved)
	}
	if t.inherited {
		return database.Permanent(nil, "table %s has child tables (INHERITS), and changes to child tables are not published under the parent table; use declarative partitioning, or read only tables that have no child tables", t.name)
	}
	if err := t.checkIdentity(r.cfg.Key); err != nil {
		return err
	}
	rows, err := r.planRows(t)
	if err != nil {
		return err
	}
	if r.rows == nil {
		r.rows = rows
	}
	r.rows.Columns, r.rows.kinds = rows.Columns, rows.kinds
	if t.rowSecurity && (r.table == nil || !r.table.rowSecurity) {
		r.pending.Warning = r.rowSecurityText(t)
	}
	r.table = t
	return nil
}

func (r *tableReader) rowSecurityText(t *table) string {
	user := r.cfg.Server.User
	return fmt.Sprintf("row-level security hides rows of table %s from user %q, so snapshots and lookups of TOAST values are incomplete; run ALTER ROLE %s BYPASSRLS", t.name, user, quote(user))
}

const tableReplaced = "the table was replaced by another table with the same name"

// inspect reads the catalog and compares it with the position. Unless wait is set, it fails with
// lockNotAvailable instead of waiting for DDL to finish.
func (r *tableReader) inspect(ctx context.Context, wait bool) (now *catalogState, f findings, err error) {
	c, err := r.log.aside(ctx)
	if err != nil {
		return nil, f, err
	}
	begin := beginRead("")
	if !wait {
		begin += "; SET LOCAL lock_timeout = '100ms'"
	}
	err = inTransaction(ctx, c, begin, func() error {
		t, err := r.cfg.Server.describe(ctx, c, r.cfg.Table)
		if err == nil {
			err = r.useTable(t)
		}
		if err != nil {
			return err
		}
		if t.oid != r.at.Table {
			f.lost = tableReplaced
			return nil
		}
		p, found, err := findPublication(ctx, c, r.publication, t)
		if err != nil {
			return err
		}
		if !found {
			f.lost = fmt.Sprintf("publication %s was dropped", r.publication)
			return nil
		}
		if err := r.checkPublication(&p); err != nil {
			return err
		}
		if err := r.warnOfUnidentifiedPartitions(ctx, c); err != nil {
			return err
		}
		if now, err = readCatalog(ctx, c, t, r.cfg.Schema.Names(), &p); err != nil {
			return err
		}
		if r.markExact(now); r.at.Catalog == nil {
			return nil
		}
		return r.compare(ctx, now, p.truncates, &f)
	})
	return now, f, err
}

// sweeps reports whether a new snapshot corrects a table that was replaced or emptied. Otherwise, OnDataLost applies.
func (r *tableReader) sweeps() bool {
	return r.log.shared && r.cfg.Start == Initial && !r.cfg.TruncateLosesData
}

// noteEmptied records that a table or partition has lost all its rows without WAL records.
func (r *tableReader) noteEmptied(f *findings, cause string) {
	if r.sweeps() {
		f.changed, f.stale = append(f.changed, cause), true
	} else {
		f.removed = append(f.removed, cause)
	}
}

// compare finds what has happened to the table since the state in the position was read.
func (r *tableReader) compare(ctx context.Context, now *catalogState, truncates bool, f *findings) error {
	old := r.at.Catalog
	if now.Publication.differs(old.Publication) {
		f.lost = fmt.Sprintf("publication %s was altered or recreated, so it may have omitted changes", r.publication)
		return nil
	}
	columns, rewritten := now.rewrittenColumns(old)
	for _, name := range columns {
		f.changed = append(f.changed, fmt.Sprintf("column %s was rewritten or replaced", name))
		f.stale = f.stale || slices.Contains(r.cfg.Key, name)
	}
	if old.Key != "" && now.Key != old.Key {
		f.changed = append(f.changed, "the primary key was recreated")
	}
	for _, oid := range slices.Sorted(maps.Keys(old.Storage)) {
		was := old.Storage[oid]
		is, exists := now.Storage[oid]
		switch {
		case !exists && r.at.KeepsDroppedRows && !r.cfg.TruncateLosesData:
			r.pending.Warning = fmt.Sprintf("partition %s was dropped or detached, and its rows remain in the results", was.Name)
		case !exists:
			f.removed = append(f.removed, fmt.Sprintf("partition %s was dropped or detached", was.Name))
		case was.File == "" && is.Empty:
			r.noteEmptied(f, is.Name+" was emptied")
		case is.attachedAfter(was.Written), was.File != "" && is.Attached != was.Attached:
			f.changed, f.stale = append(f.changed, fmt.Sprintf("partition %s was detached and attached again", is.Name)), true
		case was.File == "", is.File == was.File, truncates && oid == r.table.oid, was.Empty && is.Empty && is.vacuumedEmpty:
		case rewritten && !is.Empty:
		default: // VACUUM FULL and CLUSTER also replace the file, but they keep old rows
			kept, err := hasRowsBefore(ctx, r.log.side, r.table, oid, old.Horizon, "0")
			if err != nil {
				return err
			}
			if !kept && (!rewritten || !was.Empty) {
				r.noteEmptied(f, is.Name+" was emptied by TRUNCATE, or rewritten")
			}
		}
	}
	for _, oid := range slices.Sorted(maps.Keys(now.Storage)) {
		is := now.Storage[oid]
		if old.Storage[oid].File == "" && is.File != oid { // a table's first file is named after its OID
			f.changed, f.stale = append(f.changed, fmt.Sprintf("new partition %s was truncated or rewritten", is.Name)), true
			continue
		}
		if old.Storage[oid].File != "" || is.Empty {
			continue
		}
		filled, err := hasRowsBefore(ctx, r.log.side, r.table, oid, is.Attached, is.attachCommand)
		if err != nil {
			return err
		}
		if filled {
			f.changed = append(f.changed, fmt.Sprintf("partition %s was attached with existing rows", is.Name))
		}
	}
	return nil
}

// audit looks for changes that the WAL does not report, and corrects them, skips them or fails.
func (r *tableReader) audit(ctx context.Context, wait bool) error {
	now, f, err := r.inspect(ctx, wait)
	if !wait && codeOf(err) == lockNotAvailable {
		if r.audited = time.Now(); r.awaitsRecheck() {
			r.recheck = r.audited.Add(pollEvery)
		}
		return nil
	}
	switch r.recheck = (time.Time{}); {
	case err != nil:
		return r.withDDL(ctx, err)
	case f.lost == tableReplaced && (len(r.log.tables) > 1 || r.sweeps()):
		return r.withDDL(ctx, r.replace(ctx, &connector.DataLost{Reason: f.lost}))
	case f.lost != "":
		return r.withDDL(ctx, r.log.restart(ctx, &connector.DataLost{Reason: f.lost}))
	case len(f.removed) > 0:
		if err := r.rowsRemoved(r.log.lsn, strings.Join(f.removed, ", ")); err != nil {
			return err
		}
	}
	if len(f.changed) > 0 {
		r.correct(now.wal, &f)
	}
	r.pending.Advanced = r.pending.Advanced || now.differs(r.at.Catalog) // a backfill may be waiting for the new state
	r.at.Catalog, r.audited = now, time.Now()
	return nil
}

// correct schedules a new snapshot. It has to wait until the WAL has been read up to the given position,
// because earlier changes would overwrite its rows with outdated values.
func (r *tableReader) correct(after lsn, f *findings) {
	cause := fmt.Sprintf("table %s changed without WAL records (%s)", r.table.name, strings.Join(f.changed, ", "))
	if r.cfg.Start != Initial {
		r.pending.Warning = cause + "; the affected rows are not read again, because the source takes no snapshots"
		return
	}
	r.cfg.Server.Log.Info("taking a new snapshot", "table", r.cfg.Table, "reason", cause)
	if r.at.SnapshotAfter, r.log.atomicSnapshot = uint64(after), true; f.stale {
		r.at.Sweep.Schedule(cause, r.log.shared, &r.pending)
	}
}

// rowsRemoved applies on_data_lost to rows that were deleted without being named in the WAL.
func (r *tableReader) rowsRemoved(at lsn, cause string) error {
	lost := &connector.DataLost{Split: r.log.slot, From: sequence(at), Reason: fmt.Sprintf("%s at LSN %s; the WAL does not identify the deleted rows, so they remain in the results", cause, at)}
	if r.cfg.OnDataLost != connector.SkipLoss {
		lost.Reason += "; set on_data_lost = skip to continue"
		return database.Unrecoverable(lost)
	}
	r.cfg.Server.Log.Warn("skipping deletions that were not recorded in the WAL", "table", r.cfg.Table, "at", at, "reason", cause)
	r.pending.Skipped = lost
	return nil
}
