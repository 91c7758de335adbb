package fetch

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// ErrDamaged says that a request that waits cannot be read.
var ErrDamaged = errors.New("a pending request is corrupt")

const addressesPerStep = 1024

// index is the timer that every address with requests has, always past: who
// restores the state finds by it what is under way.
var index = state.Timer{Kind: state.EventTime, Time: async.MarkerTime}

// Operator makes requests and keeps each in state until its answer is out.
type Operator struct {
	env    func(context.Context) endpoint.Env
	ctx    *operator.Context
	caller *caller
	keyer  *functions.Keyer
	slots  []state.Slot
	calls  *async.Calls[result]
	queue  []job
	gate   async.CommitGate[job]
	bytes  int64 // of what waits or is under way
	out    *batch.Builder

	floor   uint64    // where counters begin
	resting []resting // addresses to be forgotten
}

var _ operator.Async = (*Operator)(nil)

// job is a request by its place in state. The key stands for the slot, which
// need not be the same after a checkpoint.
type job struct {
	key    []byte
	hash   uint64
	number uint64
	size   int64
	req    *request
	trace  trace.Context // of the message because of which it is made, if somebody follows it
}

type result struct {
	job
	answer answer
}

// New returns the operator. env is as for async.Network.
func New(env func(context.Context) endpoint.Env) *Operator { return &Operator{env: env} }

// Open makes again what was under way.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	o.ctx = ctx
	var c Config
	if err := json.Unmarshal(ctx.Config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if c.MaxInFlight == 0 {
		c.MaxInFlight = DefaultInFlight
	}
	o.caller = newCaller(c.Allow, async.Network(ctx, o.env))
	o.calls = async.New[result](min(c.MaxInFlight, MaxInFlight), ctx.Wake)
	o.gate.Open(ctx, !c.SendUncommitted)
	o.out = batch.NewBuilder(functions.Message)
	if o.keyer, err = functions.NewKeyer(functions.Request, "caller_type", "caller_id"); err != nil {
		return err
	}
	o.restoreFloor(ctx.Restored)
	return o.resume()
}

func (o *Operator) resume() error {
	waiting := async.TakeMarkers(o.ctx.State)
	for _, f := range waiting {
		key, hash := o.ctx.State.Key(f.Slot)
		key = bytes.Clone(key)
		for sub, value := range o.ctx.State.Scan(f.Slot, stateRequests, nil) {
			r := &request{}
			if err := json.Unmarshal(value, r); err != nil || len(sub) != 8 {
				return errors.Join(ErrDamaged, err)
			}
			o.enqueue(job{key: key, hash: hash, number: binary.BigEndian.Uint64(sub), size: int64(len(value)), req: r}, 0)
		}
	}
	for _, f := range waiting {
		o.ctx.State.SetTimer(f.Slot, index)
	}
	o.start()
	return nil
}

// enqueue holds a request with side effects until a checkpoint contains it, so that a repetition has the same idempotency key.
func (o *Operator) enqueue(j job, stored async.Epoch) {
	o.bytes += j.size
	if cmp.Or(j.req.Method, http.MethodGet) == http.MethodGet || j.req.Method == http.MethodHead || !o.gate.Hold(j, stored) {
		o.queue = append(o.queue, j)
	} else if o.bytes > MaxWaitingBytes {
		o.gate.Expedite()
	}
}

// Committed implements operator.CommitListener.
func (o *Operator) Committed(c operator.Commit) { o.gate.Committed(c) }

// Publishes implements operator.CommitListener.
func (o *Operator) Publishes() bool { return false }

// start makes as many calls as there is room for.
func (o *Operator) start() {
	for len(o.queue) > 0 && o.calls.Room() {
		j := o.queue[0]
		o.queue[0] = job{}
		o.queue = o.queue[1:]
		span := o.begin(&j)
		o.calls.Start(func(ctx context.Context) result {
			a := o.caller.call(trace.With(ctx, j.trace), j.req, j.req.idempotencyKey(j.number))
			if a.Error != "" {
				span.End(errors.New(a.Error))
			} else {
				span.End(nil)
			}
			return result{j, a}
		})
	}
}

// begin tells whoever follows a request's message that it is made.
func (o *Operator) begin(j *job) *trace.Span {
	if !j.trace.On() {
		return nil
	}
	span := o.ctx.Tracer.Begin(j.trace, trace.Client, "request").Say("url.full", j.req.URL).Say("weir.address", j.req.Caller.String())
	if span != nil {
		j.trace = span.Of()
	}
	return span
}

// emit passes on the answers that have come.
func (o *Operator) emit(t trace.Context) error {
	if o.out.Len() == 0 {
		return nil
	}
	b := o.out.Finish("", 0)
	b.Trace = t
	return o.ctx.Output.Emit(0, b)
}

// Process stores requests and makes them.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if err := o.keyer.Encode(b); err != nil {
		return err
	}
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Bytes, Offsets: o.keyer.Offsets}, o.keyer.Hashes, o.slots[:0])
	for i, slot := range o.slots {
		r := readRequest(b, b.Row(i))
		value, err := json.Marshal(r)
		if err != nil {
			return err
		}
		if len(value) > state.MaxValueBytes {
			r.Body, r.Refused = nil, fmt.Sprintf("the request has %d bytes, but the limit is %d", len(value), state.MaxValueBytes)
			if value, err = json.Marshal(r); err != nil || len(value) > state.MaxValueBytes {
				r.Payload, r.Headers, r.URL = nil, nil, "" // nothing of it can be kept
				value, _ = json.Marshal(r)
			}
		}
		number := o.next(slot)
		sub := binary.BigEndian.AppendUint64(nil, number)
		if err := o.ctx.State.PutEntry(slot, stateRequests, sub, value); err != nil {
			return err
		}
		o.ctx.State.SetTimer(slot, index)
		key, hash := o.ctx.State.Key(slot)
		o.enqueue(job{key: bytes.Clone(key), hash: hash, number: number, size: int64(len(value)), req: r, trace: b.Trace}, o.gate.Epoch())
	}
	o.start()
	o.meter()
	return nil
}

// Woken gives answers to those who asked.
func (o *Operator) Woken() error {
	was := o.Status().Full
	o.queue = o.gate.Release(o.queue)
	for _, r := range o.calls.Take() {
		if r.trace.On() { // what it is answered goes by itself
			if err := o.emit(trace.Context{}); err != nil {
				return err
			}
		}
		if err := o.answer(r); err != nil {
			return err
		}
		if r.trace.On() {
			if err := o.emit(r.trace); err != nil {
				return err
			}
		}
	}
	o.start()
	o.meter()
	if was && !o.Status().Full {
		o.ctx.Wake()
	}
	return o.emit(trace.Context{})
}

func (o *Operator) answer(r result) error {
	if r.answer.Error != "" {
		if o.ending() {
			return nil // given up with the task, not by the server
		}
		o.ctx.Meter.Problem.Store(&operator.Problem{Text: r.req.Caller.String() + ": " + r.answer.Error, Micros: o.ctx.Clock()})
	}
	value, err := json.Marshal(r.answer)
	if err == nil && len(value) > functions.MaxValueBytes {
		a := answer{Handler: r.answer.Handler, Payload: r.answer.Payload, Status: r.answer.Status, Error: fmt.Sprintf("the response has %d bytes when encoded as a message, but the limit is %d", len(value), functions.MaxValueBytes)}
		value, err = json.Marshal(a)
	}
	if err != nil {
		return err
	}
	slot := o.slot(r.key, r.hash)
	o.ctx.State.DeleteEntry(slot, stateRequests, binary.BigEndian.AppendUint64(nil, r.number))
	o.bytes -= r.size
	if !o.asks(slot) {
		o.rest(slot)
	}
	to := r.req.Caller
	o.out.Column(functions.MessageType).AppendString(to.Type)
	o.out.Column(functions.MessageID).AppendString(to.ID)
	o.out.Column(functions.MessageCallerType).AppendString(to.Type)
	o.out.Column(functions.MessageCallerID).AppendString(to.ID)
	o.out.Column(functions.MessageTypename).AppendString(functions.AnswerTypename)
	o.out.Column(functions.MessageValue).AppendBytes(value)
	o.out.EndRow(o.ctx.Clock())
	return nil
}

// meter tells how much waits.
func (o *Operator) meter() {
	o.ctx.Meter.MessagesWaiting.Store(int64(len(o.queue) + o.gate.Len() + o.calls.Flying()))
	o.ctx.Meter.RequestsInFlight.Store(int64(o.calls.Flying()))
}

func (o *Operator) ending() bool {
	select {
	case <-o.ctx.Ending():
		return true
	default:
		return false
	}
}

// Status implements operator.Async.
func (o *Operator) Status() operator.Status {
	return operator.Status{Pending: o.calls.Flying() + o.gate.Len(), Full: o.bytes > MaxWaitingBytes}
}

// Barrier freezes what waits; calls go on beside it.
func (o *Operator) Barrier(b element.Barrier) (operator.Snapshot, error) {
	o.forget(b)
	o.gate.Barrier(b.ID)
	floor := snapshot.Item{Kind: itemFloor, Key: strconv.Itoa(o.ctx.Task), Data: [][]byte{binary.LittleEndian.AppendUint64(nil, o.floor)}}
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: []snapshot.Item{floor}}, nil
}

// Watermark passes on that the stage has no event time.
func (o *Operator) Watermark(_ int, w element.Watermark) error { return o.ctx.Output.Watermark(w) }

// Close gives calls up.
func (o *Operator) Close() error {
	o.gate.Close()
	if o.calls != nil {
		o.calls.Close()
	}
	return nil
}

// EndOfInput has nothing to do.
func (o *Operator) EndOfInput(int) error { return nil }
