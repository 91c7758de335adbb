package connector

import (
	"context"
)

// LogTable is a table of a shared log.
type LogTable struct {
	Source Source
	After  Position // nil if the table is new
	// StoredValues allows changerow.Placeholder in place of a string or bytes value that an update has not changed.
	StoredValues bool
}

// LogReader reads the changes of several tables in commit order. One goroutine uses it at a time.
type LogReader interface {
	// Next waits for changes.
	Next(ctx context.Context) (LogFetch, error)
	// Progress returns the state after Open or after the last fetch.
	Progress() LogProgress
	Close() error
}

// LogFetch is a consecutive part of a log. The caller owns the batches.
type LogFetch struct {
	// Tables has an entry for each table with something to report. Their After is not set.
	Tables []TableFetch
	LogProgress
}

// TableFetch is the part of a LogFetch that belongs to one table.
type TableFetch struct {
	Table int // the index in the argument of SourceHooks.OpenLog
	Fetch
}

// LogProgress is how far a log has been read.
type LogProgress struct {
	// Positions returns the position of each table. It encodes them on demand, and may run concurrently with Next.
	Positions func() []Position
	// Parts is like Positions, but returns the part that all tables share separately. It can be nil.
	Parts func() (log Position, tables []Position)
	// InTransaction is set if only a part of a transaction has been delivered. No checkpoint is taken then.
	InTransaction bool
	// Snapshot describes the progress of a snapshot. It is empty if the rows that were delivered are the contents of
	// all tables at one point in commit order.
	Snapshot string
	// Status returns the status of each table, or of each table of a mirror. It can be nil, and may run concurrently with Next.
	Status func() []TableStatus
}

// Release releases the batches of a fetch that is not emitted.
func (f *LogFetch) Release() {
	for i := range f.Tables {
		if b := f.Tables[i].Batch; b != nil {
			b.Release()
		}
	}
}
