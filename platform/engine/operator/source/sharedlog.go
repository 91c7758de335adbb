package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
)

// Sources with the same Config.SharedLog form one stage, and each of them has one split. The first one, the leader,
// reads the log for all of them and passes each its rows. Because they run in one task, a barrier cuts all tables at the
// same point of the log, and the task delays it until that point is between two transactions.

// maxLogFetches is how far the reader of a shared log runs ahead of the task. A fetch has about a megabyte at most.
const maxLogFetches = 8

// bulkTransactionRows is the number of changes from which a transaction counts toward operator.Meter.BulkLoad.
const bulkTransactionRows = 500

// sharedLog is the leader's state.
type sharedLog struct {
	members  []*Operator
	reader   connector.LogReader
	queue    chan logFetched
	done     chan struct{}         // closed when the goroutine has ended
	progress connector.LogProgress // of what has been emitted
	tables   *tableTracker

	// notice is the snapshot's progress in the status, and warning is what it has displaced. It stays until the first
	// consistent checkpoint is committed, because views are read from checkpoints.
	notice, warning *operator.Problem
	consistentFrom  uint64 // that checkpoint; 0 if it has not been taken
	committed       atomic.Uint64

	lastBarrier        uint64
	bulk, previousBulk bool // whether this epoch and the previous one contain a bulk transaction
}

type logFetched struct {
	connector.LogFetch
	err error
}

// Link makes the first source of a task start reading the log that it shares with the others. Only that source is polled.
func (o *Operator) Link(all []operator.Operator) (err error) {
	if all[0] != o || o.config.SharedLog == "" || len(o.splits) == 0 {
		return nil
	}
	l := &sharedLog{members: []*Operator{o}, queue: make(chan logFetched, maxLogFetches), done: make(chan struct{})}
	for _, other := range all[1:] {
		if member, ok := other.(*Operator); ok {
			l.members = append(l.members, member)
		}
	}
	tables := make([]connector.LogTable, len(l.members))
	for i, m := range l.members {
		if m.config.SharedLog != o.config.SharedLog || len(m.splits) != 1 {
			return fmt.Errorf("source %s cannot share the CDC connection %s with other sources", m.ctx.Operator, o.config.SharedLog)
		}
		if m.skips(m.splits[0]) {
			return nil // a bounded source must not read before the original pipeline has a position
		}
		m.noteResyncRequests(m.splits[0])
		tables[i] = connector.LogTable{Source: m.source, After: m.splits[0].Position, StoredValues: m.allowStoredValues()}
	}
	openLog := o.hooks().OpenLog
	if openLog == nil {
		return fmt.Errorf("sources that use connector %s cannot share a CDC connection", o.config.Connector)
	}
	answer := operator.NewWait(o.ctx.Meter, "waiting for a response")
	answer.Begin()
	defer answer.End()
	if l.reader, err = openLog(o.life, tables); err != nil {
		return operator.UnlessCanceled(o.life, err)
	}
	l.progress = l.reader.Progress()
	l.tables, o.log = newTableTracker(l.members, l.progress.Status), l
	o.inform = newInformer(o.life, o.source, o.ctx.Log)
	l.showSnapshot(o.ctx.Clock())
	go l.read(o.life, &o.fetchRows, o.ctx.Wake)
	return nil
}

// InTransaction reports whether only a part of a transaction has been emitted, so that a barrier has to wait.
func (o *Operator) InTransaction() bool {
	return o.midUpdate || o.catchingUp() || o.log != nil && (o.log.progress.InTransaction || slices.ContainsFunc(o.log.members, (*Operator).catchingUp))
}

func (l *sharedLog) read(ctx context.Context, fetchRows *atomic.Int64, wake func()) {
	defer close(l.done)
	ctx, limit := newFetchLimit(ctx, fetchRows, nil)
	for {
		limit.next(0)
		var f connector.LogFetch
		err := panics.Catch(func() (err error) {
			f, err = l.reader.Next(ctx)
			return err
		})
		last := err != nil || slices.ContainsFunc(f.Tables, func(t connector.TableFetch) bool { return t.Hold != connector.BeforeHold })
		if ctx.Err() != nil {
			f.Release()
			return
		}
		select {
		case l.queue <- logFetched{f, err}:
			wake()
		case <-ctx.Done():
			f.Release()
			return
		}
		if last {
			return
		}
	}
}

// poll emits one fetch.
func (l *sharedLog) poll(now int64) (bool, error) {
	var f logFetched
	select {
	case f = <-l.queue:
	default:
		l.showSnapshot(now)
		return false, nil
	}
	if f.err != nil {
		return false, f.err
	}
	l.progress = f.LogProgress
	l.tables.advance(f.Status)
	for len(f.Tables) > 0 {
		t := f.Tables[0]
		f.Tables = f.Tables[1:]
		if b := t.Batch; b != nil && b.Origin != nil && !l.bulk { // Rows counts within a transaction
			l.bulk = slices.ContainsFunc(b.Origin.Rows, func(n int32) bool { return n >= bulkTransactionRows })
		}
		if ctx := l.members[0].ctx; t.Awaited {
			ctx.Meter.Ripe.Add(1)
			ctx.Checkpoints.Request(operator.CheckpointRequest{After: max(l.lastBarrier, ctx.RestoredFrom)})
		}
		if err := l.members[t.Table].handleShared(t.Fetch, now); err != nil {
			f.Release()
			return false, err
		}
	}
	l.showSnapshot(now)
	return true, nil
}

// handleShared emits the source's part of a fetch.
func (o *Operator) handleShared(f connector.Fetch, now int64) error {
	o.splits[0].behind.Store(f.Lag)
	if err := errors.Join(o.markIdle(now), o.handle(0, fetched{Fetch: f}, now)); err != nil {
		return err
	}
	return o.passWatermark()
}

// showSnapshot keeps the progress of a snapshot in the leader's status.
func (l *sharedLog) showSnapshot(now int64) {
	meter, text := l.members[0].ctx.Meter, l.progress.Snapshot
	switch {
	case text != "":
		l.consistentFrom = 0
		if shown := meter.Problem.Load(); shown != l.notice {
			l.warning = shown
		} else if l.notice != nil && l.notice.Text == text {
			break
		}
		l.notice = &operator.Problem{Text: text, Micros: now}
		meter.Problem.Store(l.notice)
	case l.notice == nil:
	case l.consistentFrom == 0:
		meter.Ripe.Add(1)
	case l.committed.Load() >= l.consistentFrom:
		meter.Problem.CompareAndSwap(l.notice, l.warning)
		l.notice, l.warning = nil, nil
	}
}

// barrier gives the splits their positions, before any member takes its snapshot.
func (l *sharedLog) barrier(b element.Barrier) {
	for i, p := range l.progress.Positions() {
		l.members[i].splits[0].Position = p
	}
	l.lastBarrier = b.ID
	l.tables.barrier(b.ID)
	l.clearRepairedLosses()
	l.markOutdatedTables()
	if l.progress.Snapshot == "" && l.consistentFrom == 0 {
		l.consistentFrom, l.bulk = b.ID, false // the first changes after a snapshot must not wait
	}
	l.members[0].ctx.Meter.BulkLoad.Store(l.bulk && l.previousBulk)
	l.bulk, l.previousBulk = false, l.bulk
}

// close waits for the goroutine, whose context has ended, and drops what it has read.
func (l *sharedLog) close() error {
	if l == nil {
		return nil
	}
	<-l.done
	for len(l.queue) > 0 {
		f := <-l.queue
		f.Release()
	}
	return l.reader.Close()
}
