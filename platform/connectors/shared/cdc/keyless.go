package cdc

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/batch"
)

// The rows of a table without a key are a multiset, and its changes are not idempotent. Its resync therefore replaces all rows
// with those of one snapshot, and starts over after a failure. The log is read meanwhile. Later inserts can precede the rows of
// the snapshot, but other changes are deferred until its end, because they may refer to rows that have not been emitted.

// maxDeferredBytes bounds the deferred changes. Beyond it, the log waits for the snapshot.
const maxDeferredBytes = 64 << 20

const yieldInterval = time.Second

// ErrScanAgain is returned by a Scan if another may succeed.
var ErrScanAgain = errors.New("the snapshot must be taken again")

// Scan reads a table without a key on its own connection.
type Scan interface {
	// Prepare runs on another goroutine, and waits for the locks and transactions that would delay Begin.
	Prepare(ctx context.Context) error
	// Begin takes a snapshot that contains all transactions read so far. The driver must then skip the others that it contains.
	Begin(ctx context.Context) error
	// PlanChunk is like that of Member, but continues with the next rows of the snapshot.
	PlanChunk(c *Chunk) (read func(context.Context) error, err error)
	// Yield runs on another goroutine after Begin. If DDL is waiting for the table, it closes the snapshot's connection and
	// returns ErrScanAgain, because the application's statements queue behind that DDL.
	Yield(ctx context.Context) error
	// Reached reports whether the log has been read up to the time of the snapshot.
	Reached() bool
	Close()
}

// keyless is the part of a resync that only a table without a key has.
type keyless struct {
	scan          Scan
	watcher       Task
	begun         bool
	deferred      []*batch.Batch
	deferredBytes int
	truncated     bool // by a deferred change
}

func (k *keyless) close() {
	if k.scan != nil {
		_ = k.watcher.Stop()
		k.scan.Close()
	}
	for _, b := range k.deferred {
		b.Release()
	}
}

// deferChanges takes changes from the log, and returns them unless they must follow the snapshot.
func (k *keyless) deferChanges(b *batch.Batch) *batch.Batch {
	k.truncated = k.truncated || slices.Contains(b.Kinds, batch.Truncate)
	if !k.truncated && !slices.Contains(b.Kinds, batch.Delete) {
		return b
	}
	defer b.Release()
	const bytesPerColumn = 256
	k.deferredBytes += new(frame.Encoder).Size(b.Schema, b.Columns, b.Sel, b.Len()) + len(b.Columns)*bytesPerColumn
	k.deferred = append(k.deferred, b.Clone()) // without the spare capacity of the reader's buffers
	return nil
}

func (k *keyless) full() bool { return k.deferredBytes > maxDeferredBytes }

// stepScan is stepResync for a table without a key.
func (l *Log[T, P]) stepScan(ctx context.Context) (collected bool, err error) {
	r, at := &l.resync, l.Driver.Cursor()
	t, between := r.table.Common(), !at.Open && !at.Partial && !at.Behind
	if r.task.Done() || r.full() {
		if err := r.task.Wait(ctx); err != nil && errors.Is(r.watcher.Stop(), ErrScanAgain) {
			r.stop()
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	switch {
	case !r.task.Idle(), !between && !r.full():
		return false, nil
	case !r.begun:
		return true, l.beginScan(ctx)
	case r.chunk != nil:
		l.emitChunkPart()
		if _, about := r.table.Size(); about <= maxFreezingRows && t.At.Resync.Copied > maxFreezingRows { // the estimate was wrong
			l.atomic = false
		}
	case !r.complete:
		return r.full(), l.requestChunk(ctx, r.scan.PlanChunk)
	case len(r.deferred) > 0:
		t.Pending.Batch, r.deferred = r.deferred[0], r.deferred[1:]
		l.delay.NoteRows()
	case between && r.scan.Reached():
		l.endResync()
	default:
		return false, nil
	}
	return true, nil
}

func (l *Log[T, P]) beginScan(ctx context.Context) error {
	r := &l.resync
	if err := r.scan.Begin(ctx); errors.Is(err, ErrScanAgain) {
		r.stop()
		return nil
	} else if err != nil {
		return err
	}
	scan := r.scan
	r.watcher.Start(ctx, func() {}, func(ctx context.Context) (err error) {
		for !errors.Is(err, ErrScanAgain) && backoff.Sleep(ctx, yieldInterval) {
			err = scan.Yield(ctx)
		}
		return err
	})
	t := r.table.Common()
	t.AppendKind(frame.KindMark)
	t.AppendKind(batch.Truncate)
	t.Pending.Batch, r.begun = t.Rows.Finish(t.Rows.Origin, 0), true
	if _, about := r.table.Size(); about <= maxFreezingRows { // readers should not find a small table empty
		l.atomic = true
	}
	l.delay.NoteRows()
	r.table.NoteResync()
	return nil
}
