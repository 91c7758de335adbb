package cdc

import (
	"context"
	"hash/maphash"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// A resync reads a table in chunks while the log is being read. A chunk is emitted once the log has reached the time of its
// snapshot, without the keys that the log has changed since before that snapshot. Each emitted row is therefore the table's row at
// the position. frame.KindMark and frame.KindSweep enclose the chunks if rows may have disappeared.

// The changed keys are forgotten between two chunks if there are more than forgetKeys, and during a chunk, which is then read
// again, if there are more than maxChangedKeys.
const (
	forgetKeys     = 1 << 18
	maxChangedKeys = 1 << 21
)

type keyHash [2]uint64

var keySeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// resync is the state of the running resync that a restart may lose.
type resync[T comparable] struct {
	table   T
	keyer   *batch.Keyer         // nil unless a table with a key is being read
	changed map[keyHash]struct{} // nil before the first chunk
	// complete is set if the output has all rows of the table.
	complete bool
	limit    int
	task     Task
	chunk    *Chunk // belongs to the task while that runs

	keyless
}

func (r *resync[T]) stop() {
	_ = r.task.Stop() // the chunk is not needed
	if r.chunk != nil {
		for _, p := range r.chunk.parts {
			p.Batch.Release()
		}
	}
	r.close()
	*r = resync[T]{}
}

func (r *resync[T]) due() bool {
	if r.scan != nil && r.task.Idle() {
		return !r.complete || len(r.deferred) > 0 || r.scan.Reached()
	}
	return r.task.Done() || r.task.Idle() && r.chunk != nil && r.chunk.Reached()
}

// eachKey visits the rows of a batch, except for any whose key is too long for the receiver.
func (r *resync[T]) eachKey(b *batch.Batch, visit func(row int, key keyHash)) {
	fitting, err := r.keyer.EncodeFitting(b.Retain().View(), func(string, *batch.Batch, int) error { return nil })
	if err != nil {
		panic("cdc: cannot encode the keys of a table: " + err.Error())
	}
	defer fitting.Release()
	for i := range fitting.Len() {
		key := r.keyer.Keys.Key(i)
		visit(fitting.Row(i), keyHash{maphash.Bytes(keySeeds[0], key), maphash.Bytes(keySeeds[1], key)})
	}
}

// noteChanges records rows from the log. It returns nil if it has deferred them.
func (r *resync[T]) noteChanges(t T, b *batch.Batch) *batch.Batch {
	switch {
	case r.table == t && r.begun && (!r.complete || len(r.deferred) > 0):
		return r.deferChanges(b)
	case r.table != t, r.scan != nil, r.changed == nil:
		return b
	}
	r.complete = r.complete || slices.Contains(b.Kinds, batch.Truncate) // all later rows are in the log
	r.eachKey(b, func(_ int, key keyHash) { r.changed[key] = struct{}{} })
	if len(r.changed) > maxChangedKeys {
		r.stop()
	}
	return b
}

// unchanged takes a batch, and returns the rows that the log has not superseded, or nil.
func (r *resync[T]) unchanged(b *batch.Batch) *batch.Batch {
	rows := database.Every(b)
	if len(r.changed) > 0 {
		r.eachKey(b, func(row int, key keyHash) {
			if _, superseded := r.changed[key]; superseded {
				rows[row] = -1
			}
		})
	}
	if rows = slices.DeleteFunc(rows, func(row int32) bool { return row < 0 }); len(rows) > 0 && len(rows) == b.Len() {
		return b
	}
	defer b.Release()
	if len(rows) == 0 {
		return nil
	}
	copy(b.Select(len(rows)), rows)
	return b.Clone()
}

// stepResync advances the resyncs without waiting, and reports whether it has collected a fetch.
func (l *Log[T, P]) stepResync(ctx context.Context) (collected bool, err error) {
	r := &l.resync
	if r.scan != nil {
		collected, err = l.stepScan(ctx)
		return collected, l.Blame(r.table, err)
	}
	if at := l.Driver.Cursor(); at.Open || at.Partial || at.Behind {
		return false, nil
	}
	if r.keyer == nil {
		t, ok := l.Find(func(t T) bool { return t.Common().At.Resyncing() && !t.Common().At.Added && t.ResyncDue() })
		if !ok {
			return false, nil
		}
		return true, l.startResync(ctx, t)
	}
	if r.task.Done() {
		if err := r.task.Stop(); err != nil {
			return false, l.Blame(r.table, err)
		}
	}
	switch {
	case r.complete:
		l.endResync()
	case r.chunk == nil:
		return false, l.Blame(r.table, l.requestChunk(ctx, r.table.PlanChunk))
	case r.task.Idle() && r.chunk.Reached():
		l.emitChunkPart()
	default:
		return false, nil
	}
	return true, nil
}

func (l *Log[T, P]) startResync(ctx context.Context, member T) (err error) {
	t := member.Common()
	if len(t.Rows.Key) == 0 {
		t.At.Resync.Started, t.At.Resync.Copied, t.At.Sweep.Cause = true, 0, t.At.Resync.Cause
		l.resync = resync[T]{table: member, limit: firstChunkRows, keyless: keyless{scan: member.NewScan()}}
		l.resync.task.Start(ctx, l.Wake, l.resync.scan.Prepare)
		return nil
	}
	if !t.At.Resync.Started && t.At.Sweep.Cause != "" {
		t.AppendKind(frame.KindMark)
	}
	t.At.Resync.Started = true
	var key []string
	for _, column := range t.Rows.Key {
		key = append(key, t.Rows.Schema().Fields[column].Name)
	}
	l.resync = resync[T]{table: member, limit: firstChunkRows}
	l.resync.keyer, err = batch.NewKeyer(t.Rows.Schema(), key)
	return err
}

func (l *Log[T, P]) requestChunk(ctx context.Context, plan func(*Chunk) (func(context.Context) error, error)) error {
	r := &l.resync
	at := r.table.Common().At
	c := &Chunk{fetchRows: max(1, fetchsize.From(ctx).Room(0)), time: time.Now().UnixMicro()}
	if c.Limit = min(r.limit, maxChunkFetches*c.fetchRows); at.Resync.Key != nil {
		c.After = *at.Resync.Key
	}
	if c.AwaitCommits = r.changed == nil || len(r.changed) > forgetKeys; c.AwaitCommits {
		r.changed = map[keyHash]struct{}{}
	}
	read, err := plan(c)
	if err != nil {
		return err
	}
	r.chunk = c
	r.task.Start(ctx, l.Wake, func(ctx context.Context) error {
		defer c.seal()
		return read(ctx)
	})
	return nil
}

func (l *Log[T, P]) emitChunkPart() {
	r := &l.resync
	t, c := r.table.Common(), r.chunk
	if l.delay.NoteRows(); len(c.parts) > 0 {
		p := c.parts[0]
		c.parts = c.parts[1:]
		t.Pending.Batch, t.Pending.Rejected, t.Pending.Bytes = r.unchanged(p.Batch), p.Rejected, p.Bytes
		t.At.Resync.Key, t.At.Resync.Copied = new(p.key), t.At.Resync.Copied+int64(p.rows)
		_, about := r.table.Size()
		t.Pending.Lag = uint64(max(about-t.At.Resync.Copied, 1))
		r.table.NoteResync()
	}
	if len(c.parts) == 0 {
		r.chunk, r.complete, r.limit = nil, c.last(), c.nextLimit()
	}
}

func (l *Log[T, P]) endResync() {
	member := l.resync.table
	t := member.Common()
	if l.resync.stop(); t.At.Sweep.Cause != "" {
		t.AppendKind(frame.KindSweep)
	}
	t.At.Resync, t.At.Sweep.Cause = Resync{Cause: t.At.Resync.Next}, t.At.Resync.Next
	t.Pending.Advanced, t.Pending.EndOfSnapshot = true, true
	member.NoteResync()
}
