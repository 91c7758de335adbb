// Package sink is the operator at the end of a pipeline: it hands rows to a
// writer, puts the writer's prepared output into the checkpoint, and publishes
// it once the checkpoint is committed. It must not know which connector it
// writes to, nor how a commit comes about.
package sink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Kind is the operator's name in job graphs.
const Kind = "sink"

// DefaultLinger is how long an at-least-once sink lets a frame fill up.
const DefaultLinger = 5 * time.Millisecond

// Config is the operator's part of a job graph.
type Config struct {
	// Connector and Options are what Deps.Open makes the sink of.
	Connector string              `json:"connector"`
	Options   json.RawMessage     `json:"options,omitempty" lineage:"tuning"`
	Guarantee connector.Guarantee `json:"guarantee,omitempty"` // exactly_once if empty
	Mode      connector.Mode      `json:"mode,omitempty"`
	Key       []string            `json:"key,omitempty" lineage:"column"` // see connector.SinkPlan
	LingerMs  int64               `json:"linger_ms,omitempty"`
	// CommitGroup names the sinks of the task that publish each checkpoint in one transaction; see commitGroup.
	CommitGroup string `json:"commit_group,omitempty"`
	// Deferred makes an at-least-once sink write rows only after their checkpoint is committed; see deferredWriter.
	Deferred bool `json:"deferred,omitempty"`
	// SignedZeros is set if the destination can have separate entries for the keys 0 and -0; see checkZeros.
	SignedZeros bool `json:"signed_zeros,omitempty" lineage:"tuning"`
}

// Overwrites reports whether a row that is written again replaces the earlier one. In a changelog, it counts twice, even with a key.
func (c *Config) Overwrites() bool { return c.Mode == connector.Upsert }

// Deps is what the operator needs from its server.
type Deps struct {
	// Open makes the connector's sink for rows of that schema.
	Open func(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error)
	// OnDisk is called before output is stored in the log. What it gives waits until
	// all that the log has acknowledged since is on its disk, or says that some of it
	// may be lost. nil: what is acknowledged is there.
	OnDisk func() func(context.Context) (lost bool, err error)
	// BufferBytes is the output that a task keeps in memory for one epoch. 0: it depends on the memory budget.
	BufferBytes int
	// TopicThrottle paces transactions to topics. It is nil unless NATS runs in this process.
	TopicThrottle *Throttle
	// DurableTopics means that NATS confirms its syncs to OnDisk, so that topic sinks retain no output.
	DurableTopics bool
	// AwaitedID is the operator ID of the sink whose output callers wait for. It never delays a checkpoint.
	AwaitedID string
	// CheckLetters returns a permanent error if the dead-letter sink with a configuration has reached its quota. It can be nil.
	CheckLetters func(ctx context.Context, config json.RawMessage) error
	// Place identifies a sink's table and marks regardless of the server. It is empty if a missing mark proves no loss. It can be nil.
	Place func(kind string, options json.RawMessage) string
}

func onDisk() func(context.Context) (bool, error) {
	return func(context.Context) (bool, error) { return false, nil }
}

// Operator writes the rows of one task. With exactly-once delivery, it runs a two-phase commit: Barrier prepares the rows
// of an epoch as transactions and stores them in the snapshot, and the committer's goroutine publishes them after the
// commit. The task, the committer, the linger timer and the goroutines of mark all use the writer, and hold mu while they
// do.
//
// Invariants of exactly-once delivery:
//   - No output is published before its checkpoint is committed, because a restart produces uncommitted output again.
//   - All output before a barrier is either in the snapshot, or is published before the snapshot is acknowledged. The
//     input of a committed checkpoint is not read again, so any other output would be lost in a restart.
//   - Epochs are published in order, and the transaction IDs of a task increase. Destinations record the last ID to
//     recognize published output.
//   - A restored transaction may already be published, in whole or in part, so publishing must be idempotent.
//   - The memory of a transaction returns to the writer only when it is published and no snapshot that is being written
//     refers to it.
//
// With at-least-once delivery, the snapshot contains no output, and is acknowledged when the destination has stored all
// earlier rows. A sink with Config.Deferred takes the exactly-once path instead.
type Operator struct {
	deps    Deps
	ctx     *operator.Context
	config  Config
	linger  time.Duration
	tableID string // see checkTableID

	background context.Context // ends with the task
	stop       func()
	marks      sync.WaitGroup // those who wait until an epoch is stored
	sink       connector.Sink
	sinkHooks  connector.SinkHooks
	guarantee  connector.Guarantee // of the connector. With Config.Deferred, config.Guarantee is exactly-once instead
	direct     connector.Writer    // writes deferred rows; the committer owns it
	committer  *committer
	group      *commitGroup // a sink without Config.CommitGroup is its only member
	retention  *retention   // can be nil
	letters    letters
	keys       rejectedKeys
	later      laterOutput
	pending    pendingRows
	progress   *progress         // can be nil
	newest     *batch.LastPerKey // nil: every row is written
	asked      int64             // when the writer was last asked what is ripe
	answer     *operator.Wait    // for what is written to; the lock guards it

	adopt       bool        // see adoptMarks; only watchDestination uses it
	destination *sync.Mutex // held while the sink publishes or checks marks; a commit group shares one

	mu          sync.Mutex // the linger timer's goroutine writes too
	writer      connector.Writer
	writerHooks connector.WriterHooks
	push        func(context.Context) error // nil unless written rows linger
	timer       *time.Timer
	waiting     bool
	failed      error
	counted     uint64 // bytes of the writer that stand in the meter
	// stored waits until what an at-least-once sink has written since the last barrier is on the disk.
	stored func(context.Context) (bool, error)

	backpressure
	spilled []connector.Transaction // of the open epoch
	lastID  uint64                  // the next transaction has a higher one
}

var (
	_ operator.CommitListener = (*Operator)(nil)
	_ operator.Linker         = (*Operator)(nil)
)

// New makes the operator.
func New(d Deps) *Operator {
	if d.OnDisk == nil {
		d.OnDisk = onDisk
	}
	return &Operator{deps: d, destination: &sync.Mutex{}}
}

// Open starts the writer. The restored checkpoint's transactions are rolled forward when
// Committed says so, which it does once the other tasks are open too.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if o.config.Guarantee == "" {
		o.config.Guarantee = connector.ExactlyOnce
	}
	if err := o.config.Guarantee.Validate(); err != nil {
		return err
	}
	o.linger = DefaultLinger
	if o.config.LingerMs > 0 {
		o.linger = time.Duration(o.config.LingerMs) * time.Millisecond
	}
	o.background, o.stop = ctx.Life(connector.WithRetryListener(connector.For(context.Background(), connector.Caller{PipelineUID: ctx.PipelineUID, Restored: ctx.RestoredFrom > 0}), ctx.Meter.Hear))
	o.background = connector.WithProgressListener(o.background, func() { ctx.Meter.PublishSteps.Add(1) }) // for at-least-once writers
	defer func() { err = operator.UnlessCanceled(o.background, err) }()
	o.answer = operator.NewWait(ctx.Meter, silent)
	o.answer.Begin()
	defer o.answer.End()
	if o.sink, err = o.deps.Open(o.background, o.config.Connector, o.config.Options, ctx.Inputs[0], connector.SinkPlan{Mode: o.config.Mode, Guarantee: o.config.Guarantee, Key: o.config.Key, Grouped: o.config.CommitGroup != ""}); err != nil {
		return fmt.Errorf("open sink: %w", err)
	}
	o.sinkHooks = connector.SinkHooksOf(o.sink)
	o.reportStaleTables()
	if o.config.Mode == connector.Upsert {
		if o.newest, err = batch.NewLastPerKey(ctx.Inputs[0], o.config.Key); err != nil {
			return fmt.Errorf("open sink: %w", err)
		}
	}
	if o.writer, err = o.sink.Open(o.background, o.writerID()); err != nil {
		return err
	}
	o.config.Guarantee = cmp.Or(connector.WriterHooksOf(o.writer).Guarantee, o.config.Guarantee)
	restored, states, err := readItems(ctx.Restored, ctx.Task, ctx.Parallelism, ctx.OutputStore)
	if err == nil {
		restored, err = o.resolveBacklog(restored)
	}
	if err != nil {
		return err
	}
	// Restored rows must be written before newer ones, so they also make a sink deferred until it restarts.
	o.guarantee = o.config.Guarantee
	if o.guarantee == connector.AtLeastOnce && (o.config.Deferred && !ctx.Ephemeral || slices.ContainsFunc(restored, isDeferred)) {
		o.direct, o.writer, o.config.Guarantee = o.writer, &deferredWriter{id: o.writerID()}, connector.ExactlyOnce
	}
	o.writerHooks = connector.WriterHooksOf(o.writer)
	if o.config.Guarantee == connector.AtLeastOnce {
		o.push = o.writerHooks.Push
	}
	o.letters = letters{deps: o.deps, ctx: ctx, guarantee: o.config.Guarantee, keys: &o.keys}
	if err := o.trackRejectedKeys(restored); err != nil {
		return err
	}
	o.progress = newProgress(ctx, &o.config)
	o.declareInterval()
	if err := o.restoreTableID(); err != nil {
		return err
	}
	if o.lastBarrier = ctx.RestoredFrom; ctx.OutputStore != nil {
		o.lastID = ctx.OutputStore.LastUsedID()
	}
	for _, s := range states {
		if err := o.writer.Restore(s); err != nil {
			return fmt.Errorf("restore writer: %w", err)
		}
	}
	if ctx.Doubt != connector.Undecided && len(restored) > 0 {
		ctx.Log.Warn("the output may already have been published; applying the option that was chosen when the pipeline was resumed", "checkpoint", ctx.RestoredFrom, "decision", string(ctx.Doubt))
		for i := range restored {
			restored[i].Doubt = ctx.Doubt
		}
	}
	if err := o.secure(restored); err != nil {
		return err
	}
	o.stored = o.deps.OnDisk()
	o.committer = newCommitter(o.publish, ctx, o.deps.OnDisk, o.free, restored)
	if o.deps.Place != nil && o.config.Mode != connector.Append { // an append-only sink can continue anywhere
		o.committer.marks.place = o.deps.Place(o.config.Connector, o.config.Options)
	}
	if o.adopt, err = o.committer.marks.restore(&o.config, restored); err != nil {
		return err
	}
	o.adopt = o.adopt && o.detectsRollbacks()
	o.restoreLaterOutput()
	o.retention, o.group = o.openRetention(), &commitGroup{members: []*Operator{o}}
	if err := errors.Join(o.restoreOmissions(), o.openPending()); err != nil {
		return err
	}
	if o.config.CommitGroup == "" { // otherwise Link starts publishing
		o.committer.together, o.committer.done = o.publishSpilled, make(chan struct{})
		go o.group.run(o.background)
	}
	return nil
}

func (o *Operator) detectsRollbacks() bool {
	return o.sinkHooks.Rollbacks != nil && o.guarantee == connector.ExactlyOnce
}

func (o *Operator) writerID() connector.WriterID {
	return connector.WriterID{Pipeline: o.ctx.PipelineUID, Sink: o.ctx.Operator, Task: o.ctx.Task, Born: o.ctx.Born}
}

// Process writes a batch.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.checkZeros(b); err != nil {
		b.Release()
		return err
	}
	if o.newest != nil {
		var err error
		if b, err = o.newest.Of(b, o.refuse); err != nil {
			return err
		}
		o.keys.write(o.newest)
	}
	defer b.Release()
	if o.failed != nil {
		return o.failed
	}
	if err := o.write(b); err != nil {
		return err
	}
	o.count()
	if o.push != nil && !o.waiting {
		o.waiting = true
		if o.timer == nil {
			o.timer = time.AfterFunc(o.linger, o.lingered)
		} else {
			o.timer.Reset(o.linger)
		}
	}
	return o.regulate(b.Len())
}

// write gives rows to the writer, and those that it refuses to the dead letters.
func (o *Operator) write(b *batch.Batch) error {
	if o.ctx.Inputs[0].Equal(deadletter.Schema) {
		o.letters.quota.written.Store(true)
		return writeLetters(o.writer, b)
	}
	o.answer.Begin()
	err := o.writer.Write(b)
	o.answer.End()
	return o.settle(b, err)
}

// refuse gives a row to the dead letters before a writer sees it.
func (o *Operator) refuse(reason string, b *batch.Batch, row int) error {
	return o.letters.take(o.background, b, &connector.Refused{Rows: []connector.RefusedRow{{Row: row, Why: errors.New(reason)}}})
}

// settle gives the rows that a writer's error refuses to the dead letters.
func (o *Operator) settle(b *batch.Batch, err error) error {
	if err == nil {
		return nil
	}
	var refused *connector.Refused
	if !errors.As(err, &refused) {
		return operator.UnlessCanceled(o.background, err)
	}
	return o.letters.take(o.background, b, refused)
}

// Committed publishes the output of a checkpoint as soon as the checkpoint is in the catalog.
func (o *Operator) Committed(c operator.Commit) {
	if !c.Durable {
		o.committer.committed(c.Checkpoint)
	}
}

// Publishes implements operator.CommitListener.
func (o *Operator) Publishes() bool { return true }

// ripeEvery is how often a writer is asked whether a checkpoint is worth taking, in microseconds.
const ripeEvery = 1_000_000

// Timers lets a checkpoint come when output waits for nothing else, though no more rows do.
func (o *Operator) Timers(clockMicros int64) error {
	ripe := o.writerHooks.Ripe
	if ripe == nil && o.retention == nil || clockMicros-o.asked < ripeEvery {
		return nil
	}
	o.asked = clockMicros
	o.mu.Lock()
	defer o.mu.Unlock()
	if ripe != nil && ripe() || o.retention.allExpired() {
		o.ctx.Meter.Ripe.Add(1)
	}
	return nil
}

// EndOfInput tells the writer that no more rows will come. The last epoch ends by
// a barrier like any other.
func (o *Operator) EndOfInput(int) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if end := o.writerHooks.End; end != nil {
		end()
	}
	o.pending.inputEnded = true
	o.finish()
	if o.config.Guarantee == connector.AtLeastOnce {
		return o.flush()
	}
	return nil
}

// finish makes the next transaction contain all buffered rows. The lock is held.
func (o *Operator) finish() {
	if finish := o.writerHooks.Finish; finish != nil {
		finish()
	}
}

// Close stops publishing and waits for it. What is committed and not published
// stays in its checkpoint, and the next attempt goes on with it.
func (o *Operator) Close() error {
	if o.stop == nil {
		return nil
	}
	o.stop()
	o.marks.Wait()
	if o.committer != nil {
		o.committer.wait()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.timer != nil {
		o.timer.Stop()
	}
	o.trickle.reset()
	o.ctx.Checkpoints.SetPause(&o.paused, false)
	var errs []error
	if o.writer != nil {
		errs = append(errs, o.writer.Close())
	}
	if o.direct != nil {
		errs, o.direct = append(errs, o.direct.Close()), nil
	}
	errs = append(errs, o.letters.close())
	if o.sink != nil {
		errs = append(errs, o.sink.Close())
	}
	return errors.Join(errs...)
}
