package database

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

// Sweep deletes the rows that have disappeared from a table without a trace in the log. It encloses the table's next snapshot in
// frame.KindMark and frame.KindSweep, which only the sources of a shared log may emit. It is part of the table's position.
type Sweep struct {
	// Cause describes how rows may have disappeared. It is empty if no sweep is pending.
	Cause string `json:"cause,omitempty"`

	// marked is set while the receiver has recorded all keys of the snapshot. A restart loses them.
	marked bool
	rows   int
}

// Schedule requests a sweep with the next snapshot. If the log is not shared, it reports a warning instead.
func (s *Sweep) Schedule(cause string, shared bool, p *Pending) {
	if shared {
		s.Cause = cause
	} else {
		p.Warning = cause + "; the source takes a new snapshot, but rows whose key no longer exists remain in the results"
	}
}

// Begin must be called before the first row of a snapshot. It reports whether it has appended a row.
func (s *Sweep) Begin(rows *RowReader, time int64) bool {
	if s.Cause == "" || s.marked {
		return false
	}
	s.marked, s.rows = true, 0
	rows.appendTableKind(frame.KindMark, time)
	return true
}

// Note counts rows of the snapshot. The key of a rejected row is unknown to the receiver, although the row exists.
func (s *Sweep) Note(rows, rejected int) {
	s.rows += rows
	s.marked = s.marked && rejected == 0 && s.rows <= changerow.MaxSweepRows
}

// Incomplete reports whether the rows that have disappeared would remain if the snapshot ended now.
func (s *Sweep) Incomplete() bool { return s.Cause != "" && !s.marked }

// End must be called after the last row of a snapshot. If another snapshot is scheduled, the sweep is left to that one.
func (s *Sweep) End(rows *RowReader, time int64, another bool, p *Pending) {
	switch {
	case s.Cause == "", another:
		s.marked = false
		return
	case s.marked:
		rows.appendTableKind(frame.KindSweep, time)
	default:
		p.Warning = fmt.Sprintf("%s; rows whose key no longer exists remain in the results, because the new snapshot was interrupted, "+
			"had dead letters or exceeded %d rows", s.Cause, changerow.MaxSweepRows)
	}
	*s = Sweep{}
}

func (r *RowReader) appendTableKind(kind byte, time int64) {
	r.Truncated()
	r.EndReadChange(time, 0, 0, kind)
}
