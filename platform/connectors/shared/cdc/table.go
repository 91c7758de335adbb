package cdc

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Member is the database's side of a table.
type Member[P any] interface {
	comparable
	Common() *Table
	// Place returns the table's part of the position. SamePlace reports whether it still equals a copy.
	Place() *P
	SamePlace(*P) bool
	Relation() database.Relation

	// Copying reports whether the initial snapshot is incomplete, and CopyNext collects its next rows.
	Copying() bool
	CopyNext(ctx context.Context) error
	// Size returns the rows of the initial snapshot so far, and the estimated rows of the table.
	Size() (copied, about int64)

	// ResyncDue reports whether the log has been read beyond the cause of a scheduled resync.
	ResyncDue() bool
	// PlanChunk sets the chunk's Rows, and returns a function that fills it on another goroutine.
	PlanChunk(c *Chunk) (read func(context.Context) error, err error)
	// NewScan replaces PlanChunk for a table without a key.
	NewScan() Scan
	// NoteResync is called whenever Position.Resync has changed.
	NoteResync()
}

// Table is the state of a table that does not depend on the database.
type Table struct {
	Name string // as configured
	// Snapshots is set unless the source starts without the existing rows.
	Snapshots  bool
	OnDataLost connector.LostPolicy
	Requested  int64 // see Requests
	Mirrored   bool  // the table is part of a mirror
	Draining   bool  // see drain.go

	At      *Position
	Rows    *database.RowReader
	Pending Pending

	joining bool // the log is being opened, and the table has a new request but no position
}

// Common implements Member.
func (t *Table) Common() *Table { return t }

func (t *Table) hasRows() bool { return t.Pending.Batch != nil || t.Rows.Len() > 0 }

// AppendKind collects a row that applies to the whole table.
func (t *Table) AppendKind(kind batch.Kind) {
	t.Rows.Truncated()
	t.Rows.EndReadChange(time.Now().UnixMicro(), 0, 0, kind)
}

// EndSnapshot is called after the last row of the initial snapshot.
func (t *Table) EndSnapshot() {
	if t.Pending.Advanced = true; t.Mirrored { // the destination can have other rows
		t.AppendKind(frame.KindSweep)
	}
}

// TableError is a failure that concerns only one table of a log.
type TableError struct {
	Table int // its index
	Err   error
}

func (e *TableError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *TableError) Unwrap() error { return e.Err }

// logError is a failure of the whole log that was noticed at one table.
type logError struct{ error }

func (e logError) Unwrap() error { return e.error }

// Blame attributes an error, which can be nil, to a table.
func (l *Log[T, P]) Blame(t T, err error) error {
	if err == nil || errors.As(err, new(*TableError)) || errors.As(err, new(logError)) {
		return err
	}
	if err = l.Driver.Explain(err); len(l.Tables) > 1 {
		err = database.InTable(t.Common().Name, err)
	}
	return &TableError{slices.Index(l.Tables, t), err}
}

// Each calls do for every table, until it fails.
func (l *Log[T, P]) Each(do func(T) error) error {
	for _, t := range l.Tables {
		if err := do(t); err != nil {
			return l.Blame(t, err)
		}
	}
	return nil
}

// SortTables orders the snapshots so that a sink with the same foreign keys accepts their rows.
func (l *Log[T, P]) SortTables() { l.parentsFirst = database.ParentsFirst(l.Tables, T.Relation) }

// Find returns the first table in snapshot order that satisfies a condition.
func (l *Log[T, P]) Find(condition func(T) bool) (t T, found bool) {
	tables := l.parentsFirst
	if tables == nil { // they have not been described yet
		tables = l.Tables
	}
	if i := slices.IndexFunc(tables, condition); i >= 0 {
		return tables[i], true
	}
	return t, false
}

// Any reports whether a table satisfies a condition.
func (l *Log[T, P]) Any(condition func(T) bool) bool { return slices.ContainsFunc(l.Tables, condition) }

// Filter returns the tables that satisfy a condition.
func (l *Log[T, P]) Filter(condition func(T) bool) (tables []T) {
	for _, t := range l.Tables {
		if condition(t) {
			tables = append(tables, t)
		}
	}
	return tables
}
