package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/connectors/shared/statefun/wire"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// start makes as many requests as there is room for. A module answers at once, and
// what its functions ask for or have got meanwhile goes next.
func (o *Operator) start() error {
	for _, p := range o.places {
		if err := o.startAt(p); err != nil {
			return err
		}
	}
	if o.bytes > MaxMailBytes {
		o.gate.Expedite()
	}
	return nil
}

func (o *Operator) startAt(p *place) error {
	for {
		if err := o.begin(p); err != nil || p.module == nil || len(p.module.asked) == 0 {
			return err
		}
		if err := p.module.run(o.finish); err != nil {
			return err
		}
		if err := o.emit(trace.Context{}); err != nil {
			return err
		}
	}
}

func (o *Operator) begin(p *place) error {
	for len(p.ready) > 0 && p.room() {
		a := p.ready[0]
		p.ready[0] = nil
		p.ready = p.ready[1:]
		a.queued = false
		if a.quarantined || a.mail == 0 || o.holdUnsealed(a) {
			continue
		}
		if err := o.invoke(a); err != nil {
			return fmt.Errorf("call %s: %w", a.Address, err)
		}
	}
	if len(p.ready) == 0 {
		p.ready = nil
	}
	return nil
}

// invoke makes a request with the first messages of an address and its states.
func (o *Operator) invoke(a *address) error {
	slot, p := o.slot(a), a.place
	r := result{to: a}
	o.request.Begin(wireAddress(a.Type, a.ID))
	st := status(o.ctx.State.Mutable(slot, stateStatus, statusBytes))
	var err error
	if r.held, err = o.writeStates(a, slot, st.called()); err != nil {
		return err
	}
	var m mail
	for sub, value := range o.ctx.State.Scan(slot, stateMail, nil) {
		if m.endsBatch || r.count == p.config.MaxBatch || r.count > 0 && o.request.Size()+len(value) > MaxRequestBytes {
			break
		}
		if err := m.read(value); err != nil || len(sub) != 8 {
			return ErrDamaged
		}
		var caller *wire.Address
		if m.callerType != nil {
			c := wireAddress(string(m.callerType), "")
			c.ID = m.callerID
			caller = &c
		}
		o.request.Invocation(caller, wire.Typed{Typename: m.typename, Value: m.value})
		r.add(sub, value)
	}
	a.busy = true
	if a.trace.On() {
		r.trace, a.trace = a.trace, trace.Context{}
		if r.span = o.ctx.Tracer.Begin(r.trace, trace.Client, "call "+a.Type).Say("weir.address", a.String()); r.span != nil {
			r.trace = r.span.Of()
		}
	}
	if p.module != nil {
		p.module.add(r, o.request.Bytes())
		return nil
	}
	request := bytes.Clone(o.request.Bytes())
	r.bytes = int64(len(request))
	p.flying += r.bytes
	calls := st.calls()
	_, name, _ := strings.Cut(a.Type, "/")
	p.calls.Start(func(ctx context.Context) result {
		r.reply, r.err = p.endpoint.Call(trace.With(ctx, r.trace), name, idempotencyKey(a.Address, calls, request), request)
		return r
	})
	return nil
}

// idempotencyKey names what a request asks for: the same however often it is made,
// and another as soon as anything in it differs. The number of calls before it tells
// two requests with the same messages apart. It is not enough by itself: after a
// crash messages may part into other batches, and a server that answers by the key
// alone would take a longer one for done.
func idempotencyKey(a functions.Address, calls uint64, request []byte) string {
	return url.QueryEscape(a.String()) + "/" + strconv.FormatUint(calls, 10) + "/" + strconv.FormatUint(xxhash.Sum64(request), 16)
}

// finish applies a reply, or sets the address aside.
func (o *Operator) finish(r result) error {
	a := r.to
	a.busy = false
	a.place.flying -= r.bytes
	r.span.End(r.err)
	o.ctx.Meter.RequestsEnded.Add(1) // whatever came of it, the state has changed
	switch {
	case errors.Is(r.err, context.Canceled):
		return nil // given up with the task
	case a.place.endpoint != nil && endpoint.Denied(r.err) && !a.place.endpoint.HostPerFunction(): // otherwise, one message could fail the pipeline
		return fmt.Errorf("call %s: %w", a.Address, r.err)
	case r.err != nil:
		return o.quarantine(a, r.err)
	}
	if err := o.reply.Read(r.reply); err != nil {
		return o.quarantine(a, err)
	}
	if o.reply.Incomplete {
		if err := o.register(a); err != nil {
			return o.quarantine(a, err)
		}
		o.enqueue(a)
		return nil
	}
	a.asked = 0
	if err := o.check(&r); err != nil {
		return o.quarantine(a, err)
	}
	if err := o.apply(r); err != nil {
		return err
	}
	return o.recovered(a)
}

// check holds a reply against what the function has declared, before anything of it is applied.
func (o *Operator) check(r *result) error {
	for _, m := range o.reply.Mutations {
		s := o.spec(r.to.Type, string(m.Name))
		switch {
		case s == nil || !s.declared:
			return fmt.Errorf("%w: the function modifies the undeclared state %q", wire.ErrReply, m.Name)
		case m.Value != nil && s.Typename != "" && string(m.Value.Typename) != s.Typename:
			return fmt.Errorf("%w: state %s has type %s, but the function wrote a %s", wire.ErrReply, m.Name, s.Typename, m.Value.Typename)
		}
	}
	if err := o.checkSize(r); err != nil {
		return err
	}
	for i := range o.reply.Sends {
		s := &o.reply.Sends[i]
		switch {
		case s.Cancel && len(s.Token) == 0:
			return fmt.Errorf("%w: a cancellation request has no token", wire.ErrReply)
		case !s.Cancel && (len(s.Target.Namespace) == 0 || len(s.Target.Type) == 0 || len(s.Target.ID) == 0):
			return fmt.Errorf("%w: a message has the invalid target address %q/%q/%q", wire.ErrReply, s.Target.Namespace, s.Target.Type, s.Target.ID)
		case len(s.Argument.Value) > functions.MaxValueBytes:
			return fmt.Errorf("%w: a message is %d bytes long, but the limit is %d", wire.ErrReply, len(s.Argument.Value), functions.MaxValueBytes)
		}
	}
	for i := range o.reply.Egresses {
		arg := &o.reply.Egresses[i].Argument
		if _, _, err := wire.ReadRecord(string(arg.Typename), arg.Value); err != nil {
			return err
		}
	}
	return nil
}

// checkSize refuses more state than goes into a request.
func (o *Operator) checkSize(r *result) error {
	slot, size := o.slot(r.to), r.held
	for _, m := range o.reply.Mutations {
		if stored, found := o.ctx.State.GetEntry(slot, stateValues, m.Name); found {
			if old, err := readValue(stored); err == nil {
				size -= old.size()
			}
		}
		if m.Value != nil {
			size += len(m.Value.Value)
		}
	}
	if size > MaxStateBytes {
		return fmt.Errorf("%w: the state stored for this function address would grow to %d bytes, but the limit is %d; store less data, or spread the data over more addresses", wire.ErrReply, size, MaxStateBytes)
	}
	return nil
}

// apply does what a reply says: messages, delayed ones and cancellations, egress,
// then state; and takes the messages that it was for out of the mailbox.
func (o *Operator) apply(r result) error {
	a := r.to
	now := o.ctx.Clock()
	for i := range o.reply.Sends {
		o.send(a, &o.reply.Sends[i])
	}
	for i := range o.reply.Egresses {
		o.give(a, &o.reply.Egresses[i])
	}
	slot := o.slot(a)
	for _, m := range o.reply.Mutations {
		if m.Value == nil {
			o.deleteValue(slot, m.Name)
			continue
		}
		if err := o.putValue(slot, m.Name, now, m.Value); err != nil {
			return err
		}
	}
	st := status(o.ctx.State.Mutable(slot, stateStatus, statusBytes))
	st.setCalls(st.calls() + 1)
	st.setCalled(now)
	o.watchExpiry(a, slot, st)
	o.take(r, slot)
	return nil
}

// take removes the messages of a request from the mailbox. Their numbers follow each
// other, so none of them has to be read again.
func (o *Operator) take(r result, slot state.Slot) {
	a := r.to
	for n := r.first; n < r.first+uint64(r.count); n++ {
		sub := numberBytes(n)
		o.ctx.State.DeleteEntry(slot, stateMail, sub[:])
	}
	a.mail -= r.count
	a.sealed = max(a.sealed-r.count, 0)
	a.size -= r.size
	o.book(a, -r.count, -r.size)
	if a.mail == 0 {
		o.ctx.State.DeleteTimer(slot, index)
		delete(o.addresses, string(a.key))
	}
	o.enqueue(a)
}

func (o *Operator) send(a *address, s *wire.Send) {
	b := o.sent
	op, delay := int8(functions.OpSend), int64(0)
	switch {
	case s.Cancel:
		op = functions.OpCancel
	case s.Delayed:
		op, delay = functions.OpDelay, max(s.DelayMs, 0)
	}
	o.scratch = append(append(append(o.scratch[:0], s.Target.Namespace...), '/'), s.Target.Type...)
	b.Column(functions.SentType).AppendBytes(o.scratch)
	b.Column(functions.SentID).AppendBytes(s.Target.ID)
	b.Column(functions.SentTypename).AppendBytes(s.Argument.Typename)
	if s.Argument.Value == nil {
		b.Column(functions.SentValue).AppendNull()
	} else {
		b.Column(functions.SentValue).AppendBytes(s.Argument.Value)
	}
	b.Column(functions.SentOp).AppendInt8(op)
	b.Column(functions.SentDelayMs).AppendInt64(delay)
	if len(s.Token) == 0 {
		b.Column(functions.SentToken).AppendNull()
	} else {
		b.Column(functions.SentToken).AppendBytes(s.Token)
	}
	b.Column(functions.SentCallerType).AppendString(a.Type)
	b.Column(functions.SentCallerID).AppendString(a.ID)
	b.EndRow(o.ctx.Clock())
}

// give hands a message to an egress. A record for one of StateFun's own is taken
// apart: its key and value go, and the topic that it names stands behind the egress.
// The playground has no egress but for its topics.
func (o *Operator) give(a *address, e *wire.Egress) {
	typename := string(e.Argument.Typename)
	r, known, _ := wire.ReadRecord(typename, e.Argument.Value) // checked before
	if !known {
		r.Value = e.Argument.Value
	}
	b := o.egress
	o.scratch = append(append(o.scratch[:0], e.Namespace...), '/')
	if typename != wire.PlaygroundTypename {
		o.scratch = append(o.scratch, e.Type...)
		if len(r.Topic) > 0 {
			o.scratch = append(o.scratch, '/')
		}
	}
	o.scratch = append(o.scratch, r.Topic...)
	b.Column(functions.EgressName).AppendBytes(o.scratch)
	if known {
		typename = functions.BytesTypename
	}
	b.Column(functions.EgressTypename).AppendString(typename)
	if len(r.Key) == 0 {
		b.Column(functions.EgressKey).AppendNull()
	} else {
		b.Column(functions.EgressKey).AppendBytes(r.Key)
	}
	if r.Value == nil {
		b.Column(functions.EgressValue).AppendNull()
	} else {
		b.Column(functions.EgressValue).AppendBytes(r.Value)
	}
	b.Column(functions.EgressCallerType).AppendString(a.Type)
	b.Column(functions.EgressCallerID).AppendString(a.ID)
	b.EndRow(o.ctx.Clock())
}
