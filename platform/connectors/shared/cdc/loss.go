package cdc

import (
	"cmp"

	"github.com/weirstream/weir/platform/record/connector"
)

// ResyncChoice is a value of the option on_data_lost.
var ResyncChoice = connector.Choice{Name: string(connector.ResyncOnLoss), Doc: "read the table again and emit the difference, including deletes"}

// Requests implements connector.SourceHooks.RequestResync for the source of one table.
type Requests struct{ Latest int64 }

// RequestResync implements connector.SourceHooks.RequestResync.
func (r *Requests) RequestResync(requests []connector.ResyncRequest) {
	for _, request := range requests {
		r.Latest = max(r.Latest, request.ID)
	}
}

// Restore completes a position that was just decoded, or that of a new table. scheduled is set if the driver's fields call for
// a resync, as in the positions of earlier releases.
func (l *Log[T, P]) Restore(member T, restored, scheduled bool) {
	t := member.Common()
	if sweep := t.At.Sweep.Cause; !t.At.Resyncing() && (scheduled || t.At.Added || sweep != "") {
		l.Schedule(member, cmp.Or(sweep, "the table has changed"), sweep != "")
	}
	if restored && t.Requested > t.At.Requested && l.Shared && t.Snapshots {
		l.Schedule(member, "a resync was requested", true)
		t.At.Resync.Manual = true
	}
	t.At.Requested, t.joining = max(t.At.Requested, t.Requested), !restored && t.Requested > t.At.Requested
}

// causeAdded is the cause of a table's first snapshot.
const causeAdded = "the table was added"

// Add schedules the first snapshot of a table that joins an existing log.
func (l *Log[T, P]) Add(member T) {
	t := member.Common()
	if t.At.Added = true; t.Mirrored { // the destination can have rows of an earlier definition
		l.Correct(member, "the table is new or was altered", true)
	} else if !t.At.Resyncing() {
		l.Schedule(member, causeAdded, false)
	}
}

// Schedule makes a resync start from the first row. With sweep, it also deletes the rows that the table no longer has.
func (l *Log[T, P]) Schedule(member T, cause string, sweep bool) {
	t := member.Common()
	if t.Draining { // its rows cannot be read again
		t.EndDrain()
		return
	}
	if l.resync.table == member {
		l.resync.stop()
	}
	if t.At.Resync.Cause != cause {
		l.Logger.Info("taking a new snapshot", "table", t.Name, "reason", cause)
	}
	sweep = sweep || t.At.Resync.Next != ""
	t.At.Resync = Resync{Cause: cause, Manual: t.At.Resync.Manual}
	if sweep {
		t.At.Sweep.Cause = cause
	}
	member.NoteResync()
}

// ScheduleNext is like Schedule with a sweep, for a cause that can recur faster than a resync completes. A running resync
// is followed by another one. Checkpoints wait only briefly, because the resyncs may never end.
func (l *Log[T, P]) ScheduleNext(t T, cause string) {
	l.recurring = l.recurring || !t.Common().Mirrored
	if at := t.Common().At; at.Resync.Started {
		at.Resync.Next = cause
	} else {
		l.Schedule(t, cause, true)
	}
}

// Resyncs reports whether lost changes of a table cause a resync.
func (l *Log[T, P]) Resyncs(member T) bool {
	t := member.Common()
	return l.Shared && t.Snapshots && (t.OnDataLost == connector.ResyncOnLoss || t.At.Resync.Manual || t.Mirrored && (t.joining || t.At.Sweep.Cause != ""))
}

// maxFreezingRows is the estimated size up to which checkpoints wait for a correction although the user has chosen resyncs.
const maxFreezingRows = 100_000

// Correct schedules a resync for rows that have changed without log records, and makes checkpoints wait for it. For a source
// without snapshots, it applies on_data_lost instead, before the next fetch.
func (l *Log[T, P]) Correct(t T, cause string, sweep bool) {
	if !t.Common().Snapshots {
		err := l.LoseRows(t, &connector.DataLost{Split: t.Common().Name, Reason: cause}, "; the affected rows are not read again, because the source takes no snapshots")
		l.uncorrected = cmp.Or(l.uncorrected, l.Blame(t, err))
		return
	}
	_, about := t.Size()
	l.atomic = l.atomic || !l.Resyncs(t) && !t.Common().Mirrored || about <= maxFreezingRows
	l.Schedule(t, cause, sweep)
}

// LoseRows applies on_data_lost to changes of one table whose rows the log does not identify. consequence continues the
// reason unless a resync follows.
func (l *Log[T, P]) LoseRows(member T, lost *connector.DataLost, consequence string) error {
	if l.Resyncs(member) || member.Common().Draining {
		l.Correct(member, lost.Reason, true)
		return nil
	}
	t := member.Common()
	if lost.Reason += consequence; t.OnDataLost != connector.SkipLoss {
		return l.Fail(member, lost, "continue")
	}
	l.Logger.Warn("skipping changes that were not recorded in the log", "table", t.Name, "reason", lost.Reason)
	t.Pending.Skipped = lost
	return nil
}

// Fail returns the error for a loss that on_data_lost does not allow. withSkip is the effect of the policy skip.
func (l *Log[T, P]) Fail(t T, lost *connector.DataLost, withSkip string) error {
	switch {
	case t.Common().Mirrored:
		lost.Reason += "; run weir pipeline resync, or set on_data_lost = resync"
	case l.Shared && t.Common().Snapshots:
		lost.Reason += "; run weir pipeline resync to correct the results, or set on_data_lost = skip to " + withSkip
	default:
		lost.Reason += "; set on_data_lost = skip to " + withSkip
	}
	return connector.Unrecoverable(lost)
}

// LoseLog applies on_data_lost to a gap in the log. If all tables allow it, restart moves the position to the end of the log.
func (l *Log[T, P]) LoseLog(lost *connector.DataLost, restart func() error) error {
	if t, ok := l.Find(func(t T) bool { return t.Common().Draining }); ok { // the mirror opens the log again without it
		return l.Blame(t, errDrainLost)
	}
	if t, fails := l.Find(func(t T) bool { return !l.Resyncs(t) && t.Common().OnDataLost != connector.SkipLoss }); fails {
		return logError{l.Fail(t, lost, "take a new snapshot")}
	}
	l.Logger.Warn("changes were lost; taking a new snapshot", "of", l.Subject(), "error", lost)
	if err := restart(); err != nil {
		return err
	}
	for _, member := range l.Tables {
		t := member.Common()
		if t.At.Added, t.At.Replaying = false, false; !l.Resyncs(member) {
			t.Pending.Skipped = lost
		}
		if t.Snapshots {
			l.atomic = true // no table is current, so waiting freezes none
			l.Schedule(member, lost.Reason, true)
		}
	}
	return nil
}
