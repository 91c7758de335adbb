// Package cdc is the part of change data capture that does not depend on the database: it divides a transaction log into
// fetches, decides when checkpoints can be taken, and resynchronizes tables next to the running stream. See ADR 172.
package cdc

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// Driver is the database's side of a Log.
type Driver interface {
	// Name describes the log, and Explain converts an error for users.
	Name() string
	Explain(error) error

	// Prepare runs before each fetch once the initial snapshots are complete. It does any maintenance, and connects to the log.
	Prepare(ctx context.Context) error
	// Follow calls Log.Collect, and completes its rows.
	Follow(ctx context.Context) error
	// Step reads one message of the log.
	Step(ctx context.Context) error
	// Recover is called after a failure and Disconnect. It returns nil if it has removed the cause.
	Recover(ctx context.Context, err error) error
	Disconnect()

	Cursor() Cursor
	// Save returns the part of the position that all tables share, and a function that returns to it.
	Save() (position any, restore func())
	Hold() connector.HoldState
	MaintenanceDue() bool
	// AdvanceDue reports whether the position deserves a checkpoint even without rows. NoteAdvance records the request.
	AdvanceDue() bool
	NoteAdvance()
}

// Cursor describes the position in the log.
type Cursor struct {
	Open    bool  // a transaction is being read
	Partial bool  // a part of a transaction has been collected
	Behind  bool  // the log has not been read up to where it ended when the connection was made
	Time    int64 // of the last commit
}

// Log implements connector.LogReader for a Driver. P is the part of a position that belongs to one table.
//
// It first reads the initial snapshots, and then the log. If a snapshot is newer than the position, as it is after a restart,
// replaying the log briefly reverts its rows. They equal the database again once the reader has caught up.
type Log[T Member[P], P any] struct {
	Driver Driver
	Logger *slog.Logger
	Tables []T
	// Shared is set if checkpoints are taken only between transactions.
	Shared bool
	// Once is set if a lost connection cannot be replaced.
	Once bool
	// Rows and Bytes count the changes that Step has collected for the next fetch.
	Rows, Bytes int
	// Drained is set if the log had been read to its end at the last fetch.
	Drained bool
	Checks  Checks

	parentsFirst []T
	wake         chan struct{}
	trouble      outage.ReadRetry
	resync       resync[T]
	uncorrected  error // see Correct
	interrupted  bool  // Collect has returned only for maintenance

	stored  []*storedTable[P] // replaced, never modified
	restore func()
	latest  connector.LogProgress // of the last fetch that was collected
	outbox  outbox
	current connector.LogProgress // of the last fetch that was returned

	atomic    bool // checkpoints wait for the running snapshots
	recurring bool // they wait only briefly; see ScheduleNext
	delay     CheckpointDelay
	delayed   bool // a fetch has reported that checkpoints have to wait
}

// Open calls open until it succeeds, and records the first position.
func (l *Log[T, P]) Open(ctx context.Context, open func() error) error {
	l.wake = make(chan struct{}, 1)
	err := outage.Retry(ctx, l.Logger, "start CDC for "+l.Subject(), func() error {
		l.uncorrected = nil
		err := open()
		if err = cmp.Or(err, l.uncorrected); err != nil {
			l.Driver.Disconnect()
		}
		return l.Driver.Explain(err)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", l.Subject(), err)
	}
	for _, t := range l.Tables {
		t.Common().joining = false
	}
	l.current = l.save()
	return nil
}

// Subject describes the tables, for messages.
func (l *Log[T, P]) Subject() string {
	if len(l.Tables) == 1 {
		return "table " + l.Tables[0].Common().Name
	}
	return l.Driver.Name()
}

// Wake interrupts the wait for the log, so that the reader checks for maintenance. It is safe for concurrent use.
func (l *Log[T, P]) Wake() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Progress implements connector.LogReader.
func (l *Log[T, P]) Progress() connector.LogProgress { return l.current }

// Next implements connector.LogReader.
func (l *Log[T, P]) Next(ctx context.Context) (connector.LogFetch, error) {
	for ctx.Err() == nil {
		if f, ok := l.release(); ok {
			l.current = f.LogProgress
			return f, nil
		}
		err := l.read(ctx)
		if err == nil {
			l.trouble.Over()
			continue
		}
		l.rollBack()
		if err = l.Driver.Recover(ctx, err); err == nil {
			l.flush()
			continue
		}
		l.rollBack()
		if err = l.Driver.Explain(err); !l.Once {
			err = l.trouble.Wait(ctx, l.Logger, l.Subject(), err)
		}
		if err != nil {
			return connector.LogFetch{}, fmt.Errorf("cannot read changes from %s: %w", l.Subject(), err)
		}
	}
	return connector.LogFetch{}, ctx.Err()
}

// read collects one fetch.
func (l *Log[T, P]) read(ctx context.Context) (err error) {
	l.interrupted = false
	if hold := l.Driver.Hold(); hold != connector.BeforeHold {
		for _, t := range l.Tables {
			t.Common().Pending.Hold = hold
		}
		l.Drained = false
	} else if t, ok := l.Find(T.Copying); ok {
		l.Drained, err = false, l.Blame(t, t.CopyNext(ctx))
		t.Common().Pending.Unordered = t.Common().hasRows()
	} else {
		err = l.stream(ctx)
	}
	if err = cmp.Or(err, l.uncorrected); err == nil {
		l.flush()
	}
	return err
}

// stream collects changes, or rows of a resync.
func (l *Log[T, P]) stream(ctx context.Context) error {
	if err := l.Driver.Prepare(ctx); err != nil {
		return err
	}
	if l.outbox.ready(l.Checks.Completed) || l.delayed && !l.delaysCheckpoints() || l.Any(T.Copying) {
		l.interrupted = true
		return nil
	}
	if collected, err := l.stepResync(ctx); collected || err != nil {
		return err
	}
	return l.Driver.Follow(ctx)
}

// Collect reads the log until a fetch is complete.
func (l *Log[T, P]) Collect(ctx context.Context, in *Input) error {
	l.Rows, l.Bytes = 0, 0
	limit, at := fetchsize.From(ctx), l.Driver.Cursor()
	continued, replaying := at.Partial, l.Any(func(t T) bool { return t.Common().At.Replaying })
	for {
		if !at.Open && !in.Buffered() {
			if readable, err := in.await(l.wake); !readable {
				l.interrupted = true
				return err
			}
		}
		if err := l.Driver.Step(ctx); err != nil {
			return err
		}
		at = l.Driver.Cursor()
		idle, caughtUp := !in.Buffered(), !at.Open && !at.Behind
		switch {
		case l.Rows >= connector.MaxBatchRows || l.Bytes >= connector.MaxBatchBytes || !at.Open && limit.Reached(l.Rows):
		case l.Shared && at.Open: // the transaction has committed, so the rest of it follows immediately
			continue
		case l.Shared && continued && !at.Partial: // a checkpoint may be waiting
		case l.Driver.Hold() != connector.BeforeHold, replaying && caughtUp, l.delayed && !l.delaysCheckpoints():
		case idle && (l.Rows > 0 || caughtUp && !l.Drained):
		case at.Open:
			continue
		case l.Driver.AdvanceDue():
		case idle, l.resync.due(), l.Driver.MaintenanceDue():
			l.interrupted = true
		default:
			continue
		}
		l.Drained = idle && caughtUp
		return nil
	}
}

// flush turns the collected rows into a fetch.
func (l *Log[T, P]) flush() {
	var f connector.LogFetch
	if l.Driver.AdvanceDue() {
		l.Tables[0].Common().Pending.Advanced = true
		l.Driver.NoteAdvance()
	}
	at := l.Driver.Cursor()
	for i, member := range l.Tables {
		t := member.Common()
		t.At.Replaying = t.At.Replaying && (at.Open || at.Behind)
		if t.Draining && !t.At.Added && !at.Open && !at.Partial && !at.Behind {
			t.EndDrain()
		}
		if t.hasRows() {
			if t.Pending.Unordered || !t.Mirrored && l.resync.task.Idle() { // changes are no progress of a snapshot that is blocked
				l.delay.NoteRows()
			}
			t.Pending.Unordered = t.Pending.Unordered || t.At.Resyncing()
			if t.Pending.Batch == nil {
				t.Pending.Batch = l.resync.noteChanges(member, t.Rows.Finish(t.Rows.Origin, 0))
			}
		}
		t.Pending.flush(&f, i, l.Drained && !t.At.Resyncing())
	}
	before, wasDelayed := l.latest, l.delayed
	f.LogProgress = l.save()
	if !l.interrupted || len(f.Tables) > 0 || wasDelayed != l.delayed || before.InTransaction != f.InTransaction || before.Snapshot != f.Snapshot {
		l.outbox.push(f, l.Checks.Required)
	}
}

// rollBack closes the connections, and discards everything that was read since the last fetch.
func (l *Log[T, P]) rollBack() {
	l.resync.stop()
	l.Driver.Disconnect()
	l.restore()
	l.Drained, l.interrupted, l.uncorrected = false, false, nil
	for i, t := range l.Tables {
		*t.Place() = l.stored[i].place
		t.Common().Pending.discard(t.Common().Rows)
	}
}

// Close closes the connections. The reader can continue afterward.
func (l *Log[T, P]) Close() error {
	l.resync.stop()
	l.Driver.Disconnect()
	return nil
}
