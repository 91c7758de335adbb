package remote

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/connectors/shared/statefun/wire"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// index is the timer that every address with mail has: who restores the state
// finds by it what waits.
var index = state.Timer{Kind: state.EventTime, Name: timerMail, Time: async.MarkerTime}

// Operator runs the functions whose state it has.
type Operator struct {
	// AuthorizeFile, if set before Open, returns an error if a pipeline may not read a TLS file.
	AuthorizeFile func(pipelineUID, path string) error

	modules udf.Deps
	ctx     *operator.Context
	config  Config
	places  []*place
	routes  *dispatch.Routes // nil: all types are at the one place
	byRoute []*place
	keyer   *functions.Keyer
	slots   []state.Slot
	one     [1]state.Slot

	addresses map[string]*address // those with mail, by key
	specs     map[string][]spec   // by type
	bytes     int64               // of mail that can go
	waiting   int64               // messages

	gate     async.CommitGate[*address]
	unsealed []*address // held at the gate since the last barrier

	quarantined      map[*address]bool
	quarantinedBytes int64

	request wire.Request
	reply   wire.Reply
	scratch []byte
	whole   []byte // of a value that stands in parts
	due     []state.Firing
	sent    *batch.Builder
	egress  *batch.Builder
	dead    *deadletter.Writer
	letters *batch.Builder // rows for the dead letters' writer
}

var (
	_ operator.Async          = (*Operator)(nil)
	_ operator.CommitListener = (*Operator)(nil)
	_ operator.Preparer       = (*Operator)(nil)
)

// address is one with mail.
type address struct {
	functions.Address
	place       *place // nil: nothing has its type, and its mail waits for a revision that has
	key         []byte
	hash        uint64
	mail        int   // messages
	size        int64 // their bytes
	sealed      int   // of the first messages; see seal.go
	busy        bool  // a request is under way
	queued      bool  // it is in ready, or held at the gate
	quarantined bool
	probe       time.Duration // the pause before the next try by itself
	next        int64         // when that is, by its timer; 0: there is none
	asked       int           // times in a row that its function asked for states
	trace       trace.Context // with which a message has come since the last request, if one has
}

// result is what came of a request.
type result struct {
	to    *address
	first uint64 // number of the first message that it had
	count int    // of messages
	size  int64  // their bytes in state
	held  int    // bytes of the states that it had
	bytes int64  // its own, while it is under way
	reply []byte
	err   error
	span  *trace.Span
	trace trace.Context // that what it sends belongs to
}

// add notes a message, in the order of their numbers.
func (r *result) add(sub, value []byte) {
	if r.count == 0 {
		r.first = number(sub)
	}
	r.count++
	r.size += int64(len(value))
}

// New makes the operator. Functions of modules run only where there are some.
func New(modules udf.Deps) *Operator { return &Operator{modules: modules} }

// Open begins with the mail that waits.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	o.gate.Open(ctx, o.config.WaitsForCheckpoints())
	if err := o.openPlaces(); err != nil {
		return err
	}
	if o.keyer, err = functions.NewKeyer(functions.Message, "type", "id"); err != nil {
		return err
	}
	o.addresses, o.quarantined, o.specs = map[string]*address{}, map[*address]bool{}, map[string][]spec{}
	o.sent, o.egress = batch.NewBuilder(functions.Sent), batch.NewBuilder(functions.Egress)
	if o.config.DeadLetters {
		o.dead = deadletter.NewWriter(ctx.Identity, 2, ctx.Output)
		o.letters = batch.NewBuilder(functions.Message)
	}
	if err := o.restoreSpecs(ctx.Restored); err != nil {
		return err
	}
	if err := o.restoreMail(); err != nil {
		return err
	}
	return o.start()
}

// restoreMail finds the addresses with mail.
func (o *Operator) restoreMail() error {
	waiting := async.TakeMarkers(o.ctx.State)
	for _, f := range waiting {
		o.ctx.State.SetTimer(f.Slot, index)
		key, hash := o.ctx.State.Key(f.Slot)
		a := &address{key: bytes.Clone(key), hash: hash, probe: FirstProbe}
		var err error
		if a.Address, err = functions.AddressOfKey(key); err != nil {
			return err
		}
		a.place = o.placeOf(a.Type)
		for _, value := range o.ctx.State.Scan(f.Slot, stateMail, nil) {
			a.mail++
			a.size += int64(len(value))
			if m := (mail{}); m.read(value) == nil && m.endsBatch {
				a.sealed = a.mail
			}
		}
		if b, ok := o.ctx.State.Get(f.Slot, stateQuarantine); ok && a.place != nil {
			if err := o.remain(a, f.Slot, bytes.Clone(b)); err != nil {
				return err
			}
		}
		o.addresses[string(a.key)] = a
		o.book(a, a.mail, a.size)
		o.enqueue(a)
	}
	return nil
}

const addressesPerStep = 1024

// book counts mail that has come or, with numbers below zero, gone.
func (o *Operator) book(a *address, messages int, size int64) {
	switch {
	case a.place == nil: // it keeps nobody up
	case a.quarantined:
		o.quarantinedBytes += size
	default:
		o.bytes += size
	}
	o.waiting += int64(messages)
}

func (o *Operator) enqueue(a *address) {
	if !a.busy && !a.queued && !a.quarantined && a.mail > 0 && a.place != nil {
		a.queued = true
		a.place.ready = append(a.place.ready, a)
	}
}

// slot finds the state of an address. It holds until the next call.
func (o *Operator) slot(a *address) state.Slot {
	offsets := [2]int32{0, int32(len(a.key))}
	hashes := [1]uint64{a.hash}
	return o.ctx.State.Resolve(state.Keys{Bytes: a.key, Offsets: offsets[:]}, hashes[:], o.one[:0])[0]
}

// Process puts messages into their mailboxes, and makes the requests there is room for.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	if err := o.keyer.Encode(b); err != nil {
		return err
	}
	k := o.keyer
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: k.Bytes, Offsets: k.Offsets}, k.Hashes, o.slots[:0])
	typenames := &b.Columns[functions.MessageTypename]
	for i, slot := range o.slots {
		row := b.Row(i)
		key := k.Bytes[k.Offsets[i]:k.Offsets[i+1]]
		if string(typenames.BytesAt(row)) == functions.ControlTypename {
			if err := o.control(key, string(b.Columns[functions.MessageValue].BytesAt(row))); err != nil {
				return err
			}
			continue
		}
		a := o.addresses[string(key)]
		if a == nil {
			a = &address{key: bytes.Clone(key), hash: k.Hashes[i], probe: FirstProbe}
			a.Type, a.ID = string(b.Columns[functions.MessageType].BytesAt(row)), string(b.Columns[functions.MessageID].BytesAt(row))
			a.place = o.placeOf(a.Type)
			o.addresses[string(a.key)] = a
			o.ctx.State.SetTimer(slot, index)
		}
		o.scratch = appendMail(o.scratch[:0], b, row)
		size := int64(len(o.scratch))
		if a.quarantined && o.quarantinedBytes+size > MaxQuarantinedBytes && o.dead != nil {
			o.ctx.Meter.DeadLetters.Add(1)
			if err := o.dead.Row(fmt.Sprintf("%s is in quarantine with more than %d bytes of queued messages", a.Address, MaxQuarantinedBytes), b, row); err != nil {
				return err
			}
			continue
		}
		st := status(o.ctx.State.Mutable(slot, stateStatus, statusBytes))
		sub := numberBytes(st.next())
		st.setNext(st.next() + 1)
		if err := o.ctx.State.PutEntry(slot, stateMail, sub[:], o.scratch); err != nil {
			return err
		}
		a.mail++
		a.size += size
		if b.Trace.On() {
			a.trace = b.Trace
		}
		o.book(a, 1, size)
		o.enqueue(a)
	}
	return o.start()
}

// Woken applies replies and makes the next requests.
func (o *Operator) Woken() error {
	was := o.Status().Full
	for _, a := range o.gate.Release(nil) {
		a.queued = false
		o.enqueue(a)
	}
	for _, p := range o.places {
		for _, r := range p.calls.Take() {
			if err := o.finishTraced(r); err != nil {
				return err
			}
		}
	}
	if err := o.emit(trace.Context{}); err != nil {
		return err
	}
	if err := o.start(); err != nil {
		return err
	}
	if was && !o.Status().Full {
		o.ctx.Wake()
	}
	return nil
}

// finishTraced keeps what a reply sends apart from what others do, if somebody follows it.
func (o *Operator) finishTraced(r result) error {
	if !r.trace.On() {
		return o.finish(r)
	}
	if err := o.emit(trace.Context{}); err != nil {
		return err
	}
	if err := o.finish(r); err != nil {
		return err
	}
	return o.emit(r.trace)
}

// emit passes on what functions have sent.
func (o *Operator) emit(t trace.Context) error {
	for output, rows := range []*batch.Builder{o.sent, o.egress} {
		if rows.Len() == 0 {
			continue
		}
		b := rows.Finish("", 0)
		b.Trace = t
		if err := o.ctx.Output.Emit(output, b); err != nil {
			return err
		}
	}
	return nil
}

// Status implements operator.Async. Quarantined messages cause backpressure only if they cannot become dead letters.
func (o *Operator) Status() (s operator.Status) {
	s.Pending = o.gate.Len()
	for _, p := range o.places {
		s.Pending += p.calls.Flying()
	}
	s.Full = o.bytes > MaxMailBytes || o.dead == nil && o.quarantinedBytes > MaxQuarantinedBytes
	return s
}

// Barrier freezes what waits; requests go on beside it, and what they bring
// belongs to the epoch in which it is applied.
func (o *Operator) Barrier(b element.Barrier) (operator.Snapshot, error) {
	if err := o.seal(); err != nil {
		return operator.Snapshot{}, fmt.Errorf("seal the queued messages: %w", err)
	}
	o.gate.Barrier(b.ID)
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: o.specItems()}, nil
}

// Watermark passes on that the stage has no event time.
func (o *Operator) Watermark(_ int, w element.Watermark) error { return o.ctx.Output.Watermark(w) }

// Close gives requests up: they are made again from the checkpoint.
func (o *Operator) Close() error {
	o.gate.Close()
	var errs []error
	for _, p := range o.places {
		errs = append(errs, p.close())
	}
	return errors.Join(errs...)
}

// EndOfInput has nothing to do.
func (o *Operator) EndOfInput(int) error { return nil }
