// Package rowqueue is an operator whose rows wait for external calls, and leave in their input order.
//
// All rows have the same key, so one task holds the whole queue and the limits of endpoints are exact. The queue is in
// memory, and each barrier writes its changes to keyed state, so a checkpoint never waits for a call.
package rowqueue

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
)

// Worker computes the results of rows. A result is a tag of the worker's choice, followed by a value.
type Worker interface {
	// Open returns the number of waiting rows that keeps the worker's endpoints busy.
	Open(ctx *operator.Context) (backlog int, err error)
	// Begin starts the computation of one row. The ID is unique; see NextRowID and Wait.SideEffects.
	Begin(id []byte) Step
	// Append adds the columns of an output row, given a packed input row and its result, unless it returns false.
	Append(out *batch.Builder, row, result []byte) (bool, error)
	Close() error
}

// Step continues the computation of a row on the task's goroutine. It returns the result, or what the next step awaits.
type Step func(row *batch.Batch) (result []byte, wait *Wait, err error)

// Wait describes the external calls of a step.
type Wait struct {
	// Call makes them on another goroutine. An error fails the job.
	Call func(context.Context) error
	// SideEffects delays them until the row's ID cannot change.
	SideEffects bool
}

// TagFailed starts the result of a row that becomes a dead letter.
const TagFailed = 2

// Failure returns such a result.
func Failure(reason string) []byte { return append([]byte{TagFailed}, reason...) }

// maxBatchRows bounds an output batch, whose rows can be large.
const maxBatchRows = 256

// Operator queues rows for a worker.
type Operator struct {
	worker    Worker
	ctx       *operator.Context
	calls     *async.Calls[completion]
	gate      async.CommitGate[func(context.Context) completion]
	window    int // bounds the results that wait behind a slow request
	format    *packed.Format
	refused   *schema.Schema // of dead letters: the input without its last column, which is the constant key
	out, one  *batch.Builder
	backlog   async.Backlog
	changelog bool // the input contains retractions

	queue         async.Queue[*entry]
	started       int // entries of queue that have started or completed
	input, output element.Watermark
	stored        storage
}

var (
	_ operator.Async          = (*Operator)(nil)
	_ operator.CommitListener = (*Operator)(nil)
)

// entry is a row that waits for its own result or for those of earlier rows.
type entry struct {
	sequence  uint64
	id        [idBytes]byte // stored, so that it remains the same in a pipeline that starts from a savepoint
	epoch     async.Epoch   // from which id cannot change
	kind      batch.Kind
	time      int64
	watermark int64  // of the input when the row arrived
	origin    []byte // where the row was read, which a dead letter needs for its replay
	row       []byte
	result    []byte // nil until it arrives
	step      Step   // of a row that has started
	stored    bool   // keyed state has its current value
}

// complete reports whether the row requires no further calls.
func (e *entry) complete() bool { return e.result != nil || batch.TakesBack(e.kind) }

func (e *entry) unstarted() bool { return !e.complete() && e.step == nil }

func (e *entry) size() int { return len(e.origin) + len(e.row) + len(e.result) }

type completion struct {
	entry *entry
	err   error
}

// New returns an operator for a worker.
func New(w Worker) *Operator { return &Operator{worker: w} }

// Open starts the worker and restores the queue.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.changelog = ctx, IsChangelog(ctx.Shapes)
	backlog, err := o.worker.Open(ctx)
	if err != nil {
		return err
	}
	in := ctx.Inputs[0]
	if o.refused, err = schema.New(in.Fields[:max(len(in.Fields)-1, 1)]...); err != nil {
		return err
	}
	o.calls, o.window, o.format = async.New[completion](backlog, ctx.Wake), windowRounds*backlog, packed.New(in)
	o.out, o.one = batch.NewBuilder(ctx.Outputs[0]), batch.NewBuilder(in)
	o.input.Time, o.output.Time = element.MinTime, element.MinTime
	o.backlog = async.Backlog{Checkpoints: ctx.Checkpoints, Wake: ctx.Wake}
	o.gate.Open(ctx, true)
	return o.restore()
}

// Process queues the rows of a batch.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if err := o.rememberKey(b); err != nil {
		return err
	}
	for i := range b.Len() {
		row := b.Row(i)
		e := &entry{sequence: o.queue.Next, kind: b.Kind(row), time: b.Time(row), watermark: o.input.Time, origin: encodeOrigin(b.Origin, row), row: o.format.Append(nil, b.Columns, row)}
		if e.size() > MaxRowBytes {
			if err := o.refuse(fmt.Sprintf("the row is %d bytes long, but a row that is queued for an external call is limited to %d bytes", e.size(), MaxRowBytes), b, row); err != nil {
				return err
			}
			continue
		}
		id, err := NextRowID(o.ctx, o.slot(), queueState, b.Origin, e.time, e.row)
		if err != nil {
			return err
		}
		if e.id = [idBytes]byte(id); !HasRepeatableID(o.ctx, b.Origin) {
			e.epoch = o.gate.Epoch()
		}
		o.add(e)
	}
	return o.advance()
}

func (o *Operator) add(e *entry) {
	o.queue.Push(e.sequence, e)
	o.backlog.Add(1, e.size())
}

// Watermark passes a watermark on after the rows that precede it.
func (o *Operator) Watermark(_ int, w element.Watermark) error {
	o.input = w
	return o.advance()
}

// Woken implements operator.Async.
func (o *Operator) Woken() error {
	for _, call := range o.gate.Release(nil) {
		o.calls.Start(call)
	}
	for _, c := range o.calls.Take() {
		if c.err != nil {
			return c.err
		}
		if err := o.step(c.entry); err != nil {
			return err
		}
	}
	return o.advance()
}

// emitHead emits the first row of the queue if it has completed.
func (o *Operator) emitHead(e *entry) (emitted bool, err error) {
	if err := o.completeUnchangedHead(); err != nil || !o.headComplete() {
		return false, err
	}
	o.started = max(o.started-1, 0)
	o.backlog.Add(-1, -e.size())
	if err := o.passWatermark(element.Watermark{Time: e.watermark}); err != nil {
		return false, err
	}
	return true, o.emit(e)
}

func (o *Operator) canStart() bool {
	return o.started < min(len(o.queue.Rows), o.window) && o.calls.Room() && o.gate.Len() == 0
}

// advance starts further rows and emits completed ones.
func (o *Operator) advance() error {
	if err := o.queue.Release(o.emitHead); err != nil {
		return err
	}
	for ; o.canStart(); o.started++ {
		if e := o.queue.Rows[o.started]; e.unstarted() && !o.mayKeepResult(o.started) {
			if err := o.start(e); err != nil {
				return err
			}
		}
	}
	if err := o.queue.Release(o.emitHead); err != nil {
		return err
	}
	if o.canStart() { // rows have completed without a call
		o.ctx.Wake()
	}
	if o.backlog.Throttle(); o.backlog.Full() {
		o.gate.Expedite()
	}
	o.ctx.Meter.MessagesWaiting.Store(int64(len(o.queue.Rows)))
	o.ctx.Meter.RequestsInFlight.Store(int64(o.calls.Flying()))
	if err := o.flush(); err != nil {
		return err
	}
	if len(o.queue.Rows) > 0 {
		return o.passWatermark(element.Watermark{Time: o.queue.Rows[0].watermark})
	}
	return o.passWatermark(o.input)
}

func (o *Operator) start(e *entry) error {
	e.step = o.worker.Begin(e.id[:])
	return o.step(e)
}

const windowRounds = 4

func (o *Operator) passWatermark(w element.Watermark) error {
	if w.Time = max(w.Time, o.output.Time); w == o.output {
		return nil
	}
	if err := o.flush(); err != nil {
		return err
	}
	o.output = w
	return o.ctx.Output.Watermark(w)
}

func (o *Operator) flush() error {
	if o.out.Len() == 0 {
		return nil
	}
	return o.ctx.Output.Emit(0, o.out.Finish("", 0))
}

// unpack returns an entry's row as a batch.
func (o *Operator) unpack(e *entry) (*batch.Batch, error) {
	if err := o.format.Read(e.row, o.one.Rows, 0); err != nil {
		return nil, fmt.Errorf("cannot read a queued row: %w", err)
	}
	o.one.EndRow(e.time)
	return o.one.Finish("", 0), nil
}

func (o *Operator) step(e *entry) error {
	b, err := o.unpack(e)
	if err != nil {
		return err
	}
	defer b.Release()
	result, wait, err := e.step(b)
	switch {
	case err != nil:
		return err
	case wait != nil:
		call := func(ctx context.Context) completion { return completion{e, wait.Call(ctx)} }
		if !wait.SideEffects || !o.gate.Hold(call, e.epoch) {
			o.calls.Start(call)
		}
	default:
		o.setResult(e, result)
	}
	return nil
}

func (o *Operator) setResult(e *entry, result []byte) {
	e.result, e.step, e.stored = result, nil, false
	o.backlog.Add(0, len(result))
}

func (o *Operator) refuse(reason string, b *batch.Batch, row int) error {
	b.Retain() // for the view
	v := b.View()
	defer v.Release()
	v.Schema = o.refused
	v.SetColumns(b.Columns[:len(o.refused.Fields)], b.Physical())
	return o.ctx.Refuse(reason, v, row)
}

func (o *Operator) emit(e *entry) (err error) {
	if o.changelog {
		if e.result, err = o.exchangeResult(e); e.result == nil {
			return err
		}
	}
	if e.result[0] == TagFailed {
		b, err := o.unpack(e)
		if err != nil {
			return err
		}
		defer b.Release()
		setOrigin(b, e.origin)
		if o.changelog {
			b.MakeKinds()[0] = e.kind
		}
		return o.refuse(string(e.result[1:]), b, 0)
	}
	appended, err := o.worker.Append(o.out, e.row, e.result)
	if err != nil {
		return fmt.Errorf("cannot read a queued row: %w", err)
	}
	if !appended {
		return nil
	}
	if o.changelog {
		o.out.EndChange(e.time, e.kind)
	} else {
		o.out.EndRow(e.time)
	}
	if o.out.Len() >= maxBatchRows && e.kind != batch.UpdateBefore {
		return o.flush()
	}
	return nil
}

// Status implements operator.Async.
func (o *Operator) Status() operator.Status { return o.backlog.Status() }

// Committed implements operator.CommitListener.
func (o *Operator) Committed(c operator.Commit) { o.gate.Committed(c) }

// Publishes implements operator.CommitListener.
func (o *Operator) Publishes() bool { return false }

// Timers does nothing, because the operator has no timers that fire.
func (o *Operator) Timers(int64) error { return nil }

// EndOfInput does nothing. The task waits until the operator has finished.
func (o *Operator) EndOfInput(int) error { return nil }

// Close cancels the outstanding requests.
func (o *Operator) Close() error {
	if o.calls != nil {
		o.calls.Close()
		o.gate.Close()
		o.backlog.Close()
	}
	return o.worker.Close()
}
