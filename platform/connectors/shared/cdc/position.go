package cdc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
)

// Position contains the fields of a table's position that all databases have.
type Position struct {
	// Added is set while the changes of a table that has joined the log are skipped, before its first resync.
	Added bool `json:"added,omitempty"`
	// Replaying is set while rows of the initial snapshot or of a query may be newer than the position.
	Replaying bool `json:"replaying,omitempty"`
	// Sweep has a cause if the resync also deletes rows.
	Sweep struct {
		Cause string `json:"cause,omitempty"`
	} `json:"sweep,omitzero"`
	Resync Resync `json:"resync,omitzero"`
	// Requested is the ID of the last connector.ResyncRequest that has started.
	Requested int64 `json:"requested,omitempty"`
}

// Resync is the progress of a resync.
type Resync struct {
	Cause   string    `json:"cause"`
	Manual  bool      `json:"manual,omitempty"` // a user has requested it
	Started bool      `json:"started,omitempty"`
	Key     *[]string `json:"key,omitempty"` // of the last row
	Copied  int64     `json:"copied,omitempty"`
	Next    string    `json:"next,omitempty"` // the cause of another resync
}

// Resyncing reports whether a resync is scheduled or running.
func (p *Position) Resyncing() bool { return p.Resync.Cause != "" }

// ErrPositionsDiffer is the error for tables that share a log but were restored at different positions.
var ErrPositionsDiffer = fmt.Errorf("%w: the restored state contains different positions for tables that share a connection", connector.ErrPermanent)

// SameSlice reports whether two slices that are never modified are the same.
func SameSlice[E any](a, b []E) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// Join returns the position that consists of the log's part and a table's part, which can be nil. Both are JSON objects.
func Join(log, table connector.Position) connector.Position {
	switch empty := len("{}"); {
	case len(table) <= empty:
		return log
	case len(log) <= empty:
		return table
	}
	return slices.Concat(log[:len(log)-1], []byte{','}, table[1:])
}

func encode(position any) connector.Position {
	out, err := json.Marshal(position)
	if err != nil {
		panic("cdc: cannot encode a position: " + err.Error())
	}
	return out
}

// storedTable is a table's part of the position of all fetches until it changes.
type storedTable[P any] struct {
	place   P
	status  connector.TableStatus
	encoded func() connector.Position
}

// storeTables records the tables whose position has changed.
func (l *Log[T, P]) storeTables() {
	previous := l.stored
	for i, t := range l.Tables {
		if previous != nil && t.SamePlace(&previous[i].place) {
			continue
		}
		if SameSlice(previous, l.stored) {
			l.stored = make([]*storedTable[P], len(l.Tables))
			copy(l.stored, previous)
		}
		s := &storedTable[P]{place: *t.Place(), status: l.statusOf(t)}
		s.encoded = sync.OnceValue(func() connector.Position { return encode(&s.place) })
		l.stored[i] = s
	}
	if !SameSlice(previous, l.stored) {
		l.latest.Snapshot = l.describeSnapshots()
	}
}

// save records the position, and returns the progress up to it.
func (l *Log[T, P]) save() connector.LogProgress {
	l.storeTables()
	l.atomic, l.recurring = l.atomic && l.latest.Snapshot != "", l.recurring && l.latest.Snapshot != ""
	l.delayed = l.delaysCheckpoints()
	shared, restore := l.Driver.Save()
	tables, at := l.stored, l.Driver.Cursor()
	if l.restore = restore; l.Drained {
		at.Time = 0
	}
	parts := func() (connector.Position, []connector.Position) {
		out := make([]connector.Position, len(tables))
		for i, t := range tables {
			out[i] = t.encoded()
		}
		return encode(shared), out
	}
	l.latest.Parts, l.latest.InTransaction = parts, at.Partial || l.delayed
	l.latest.Positions = func() []connector.Position {
		log, out := parts()
		for i := range out {
			out[i] = Join(log, out[i])
		}
		return out
	}
	l.latest.Status = func() []connector.TableStatus {
		out := make([]connector.TableStatus, len(tables))
		for i, t := range tables {
			out[i] = t.status
			out[i].AsOf = at.Time
		}
		return out
	}
	return l.latest
}

func (l *Log[T, P]) statusOf(t T) connector.TableStatus {
	at := t.Common().At
	s := connector.TableStatus{Name: t.Common().Name, Phase: connector.TableStreaming, Requested: at.Requested}
	switch copied, about := t.Size(); {
	case t.Common().Draining && at.Added:
		s.Phase, s.Detail = connector.TableResyncing, "the table was altered or dropped"
	case t.Copying():
		s.Phase, s.Copied, s.About = connector.TableSnapshotting, copied, about
	case at.Resyncing():
		s.Phase, s.Copied, s.About, s.Detail = connector.TableResyncing, at.Resync.Copied, about, at.Resync.Cause
		s.Outdated = !at.Resync.Manual && at.Resync.Cause != causeAdded && !t.Common().Mirrored
	case at.Replaying:
		s.Phase = connector.TableSnapshotting
	}
	return s
}

// Inconsistent reports whether the output of a table may differ from the table at the position.
func (*Log[T, P]) Inconsistent(t T) bool {
	return t.Copying() || t.Common().At.Resyncing() || t.Common().At.Replaying
}

// describeSnapshots describes the snapshots that keep the tables from being consistent with each other.
func (l *Log[T, P]) describeSnapshots() string {
	if t, ok := l.Find(func(t T) bool { return t.Copying() || t.Common().At.Resync.Started }); ok {
		s := l.statusOf(t)
		rows := strconv.FormatInt(s.Copied, 10)
		if s.About >= s.Copied && s.About > 0 {
			rows += fmt.Sprintf(" of about %d", s.About)
		}
		return fmt.Sprintf("snapshotting: copied %s rows of table %s; tables remaining: %d", rows, t.Relation().Name, len(l.Filter(l.incomplete)))
	}
	if t, ok := l.Find(l.incomplete); ok {
		return "snapshotting: waiting for earlier transactions before copying table " + t.Relation().Name
	}
	if l.Any(l.Inconsistent) {
		return "snapshotting: applying the changes that were made during the snapshot"
	}
	return ""
}

func (*Log[T, P]) incomplete(t T) bool { return t.Copying() || t.Common().At.Resyncing() }
