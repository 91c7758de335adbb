package postgres

import (
	"context"
	"errors"
	"time"
)

const (
	// auditEvery is how often a running source compares the catalog with the state in a table's position.
	auditEvery = 3 * time.Second
	// auditSpacing is the minimum average time between the checks of two tables, which interrupt reading the WAL.
	auditSpacing = 200 * time.Millisecond
)

// errMaintenanceDue interrupts reading the WAL at a point where no rows are pending.
var errMaintenanceDue = errors.New("the WAL reader was interrupted for periodic maintenance")

func (l *logReader) auditPeriod() time.Duration {
	return max(auditEvery, time.Duration(len(l.tables))*auditSpacing)
}

// staggerAudits spreads the catalog checks of the tables over their period.
func (l *logReader) staggerAudits() {
	for i, r := range l.tables {
		r.audited = time.Now().Add(l.auditPeriod() / time.Duration(len(l.tables)) * time.Duration(i))
	}
}

// auditDue reports whether the next table's catalog entries should be checked. A preview is too short-lived to need it.
func (l *logReader) auditDue() bool {
	return !l.source.cfg.Passing && time.Since(l.tables[l.nextAudit].audited) >= l.auditPeriod()
}

func (r *tableReader) awaitsRecheck() bool { return !r.recheck.IsZero() }

func (r *tableReader) recheckDue() bool {
	return r.log.shared && r.awaitsRecheck() && !time.Now().Before(r.recheck)
}

// snapshotDue reports whether a scheduled snapshot can start.
func (r *tableReader) snapshotDue() bool {
	l := r.log
	return r.at.SnapshotAfter != 0 && r.at.AwaitXID == 0 && uint64(l.lsn) >= r.at.SnapshotAfter && l.current.lsn == 0 && l.txn == 0
}

func (l *logReader) maintenanceDue() bool {
	return l.auditDue() || l.confirmDue() || l.foreignSlotCheckDue() || l.find(func(r *tableReader) bool { return r.snapshotDue() || r.pollDue() || r.recheckDue() }) != nil
}

// maintain advances the slot, runs the catalog checks and starts the snapshots that are due. No rows may be pending.
func (l *logReader) maintain(ctx context.Context) error {
	if l.confirmDue() {
		if err := l.confirm(ctx); err != nil {
			return err
		}
	}
	if err := l.warnOfForeignSlot(ctx); err != nil {
		return err
	}
	for range l.tables {
		if !l.auditDue() || l.snapshot != nil { // a check can start over with a new snapshot
			break
		}
		r := l.tables[l.nextAudit]
		l.nextAudit = (l.nextAudit + 1) % len(l.tables)
		if err := r.audit(ctx, false); err != nil {
			return r.wrap(err)
		}
	}
	return l.each(func(r *tableReader) (err error) {
		if r.recheckDue() && l.snapshot == nil {
			err = r.audit(ctx, false)
		}
		if err == nil && r.pollDue() {
			err = r.pollWriters(ctx)
		}
		if err == nil && r.snapshotDue() {
			l.closeStream()
			streamed := l.publications()
			r.at.Copying, r.at.Added, r.at.SnapshotAfter = true, false, 0
			l.beginSnapshot()
			if l.publications() != streamed { // checkHistory would find commits that the stream omitted
				l.at.LastCommit = lastCommit{}
			}
		}
		return err
	})
}
