package cdc

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// While a new snapshot replaces the rows of a table, and until the log has been read up to the time of that snapshot, the
// results match no state of the database. A reader reports this period as one transaction, so no checkpoint contains it.
const (
	// maxCheckpointDelay bounds the work that a restart repeats, and the time for which results are not updated.
	maxCheckpointDelay = 5 * time.Minute
	// maxIdleDelay ends a delay in which no rows arrive, before the default checkpoint timeout restarts the job.
	maxIdleDelay = 20 * time.Second
	// maxMirrorIdleDelay replaces it in a mirror, whose tables must not wait for each other's locks.
	maxMirrorIdleDelay = 2 * time.Second
	// maxRecurringDelay replaces maxCheckpointDelay if the application's ordinary writes cause the snapshots.
	maxRecurringDelay = 5 * time.Second
)

// CheckpointDelay limits the time for which a CDC reader prevents checkpoints between two transactions.
type CheckpointDelay struct {
	start, lastRows time.Time
	expired         bool
	maxIdle         time.Duration // overrides maxIdleDelay
	limit           time.Duration // overrides maxCheckpointDelay
}

// Active reports whether checkpoints have to wait. required is true while the results are inconsistent. A delay that has
// exceeded a limit stays inactive until required has been false.
func (d *CheckpointDelay) Active(required bool) bool {
	if !required {
		*d = CheckpointDelay{}
		return false
	}
	now := time.Now()
	if d.start.IsZero() {
		d.start, d.lastRows = now, now
	}
	d.expired = d.expired || now.Sub(d.start) > cmp.Or(d.limit, maxCheckpointDelay) || now.Sub(d.lastRows) > cmp.Or(d.maxIdle, maxIdleDelay)
	return !d.expired
}

// NoteRows records that the reader has delivered rows.
func (d *CheckpointDelay) NoteRows() { d.lastRows = time.Now() }

// maxAtomicSnapshotRows bounds the estimated size of an initial snapshot for which checkpoints wait.
const maxAtomicSnapshotRows = 5_000_000

// DelayForForeignKeys makes checkpoints wait for the pending snapshots if foreign keys link their tables, because a sink with
// the same foreign keys would reject a child row whose parent is in a later checkpoint. With added, the keys of the other
// tables count too.
func (l *Log[T, P]) DelayForForeignKeys(added bool) {
	var rows int64
	tables, parents := l.Filter(l.incomplete), map[string]bool{}
	for _, t := range tables {
		_, about := t.Size()
		rows += max(about, 0)
	}
	if added {
		tables = l.Tables
	}
	for _, t := range tables {
		for _, key := range t.Relation().ForeignKeys {
			parents[key.Parent] = true
		}
	}
	l.atomic = l.atomic || rows <= maxAtomicSnapshotRows && slices.ContainsFunc(tables, func(t T) bool { return parents[t.Relation().Name] })
}

// NoteNewerRows is called if the output of a table depends on a query whose snapshot is newer than the position. The driver's
// Cursor must be behind until it has reached that snapshot, for which checkpoints then wait.
func (l *Log[T, P]) NoteNewerRows(t T) {
	if l.Shared {
		t.Common().At.Replaying, l.recurring = true, true
	}
}

// delaysCheckpoints reports whether checkpoints wait for a snapshot, or for the catalog check that may schedule one.
func (l *Log[T, P]) delaysCheckpoints() bool {
	if l.Tables[0].Common().Mirrored {
		l.delay.maxIdle = maxMirrorIdleDelay
	}
	if l.delay.limit = 0; l.recurring && !l.atomic {
		l.delay.limit = maxRecurringDelay
	}
	return l.delay.Active(l.Shared && (l.atomic || l.recurring || l.Checks.Blocked) && l.Driver.Hold() == connector.BeforeHold)
}
