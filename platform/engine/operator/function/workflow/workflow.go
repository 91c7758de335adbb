package workflow

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// address is the key of one instance of the function.
type address struct {
	w    *Engine
	slot state.Slot // valid until the backend makes room
	id   string     // can point into the batch that is being processed
}

// message is a message to an address. The exported fields are stored, followed by the value.
type message struct {
	Caller   functions.Address `json:"caller,omitzero"`
	Typename string            `json:"typename"`
	Null     bool              `json:"null,omitempty"` // it has no value
	Time     int64             `json:"time"`

	value []byte
}

// handler is a handler that has started.
type handler struct {
	Journal *replay.Journal    `json:"journal"`
	Code    replay.CodeVersion `json:"code"`
	// Canceled is set by a cancellation. Interrupt stays set until a step has failed because of it.
	Canceled  bool `json:"canceled,omitempty"`
	Interrupt bool `json:"interrupt,omitempty"`

	message *message // nil until it is needed
	status  functions.WorkflowStatus
	stored  bool
}

func (w *Engine) addressAt(slot state.Slot) address {
	key, _ := w.ctx.State.Key(slot)
	return address{w, slot, string(key[1:])} // a canonical key is a tag byte followed by the ID
}

func (w *Engine) addressOf(id string) address {
	backend, key := w.ctx.State, append([]byte{2}, id...)
	state.MakeRoom(backend)
	slots := backend.Resolve(state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}, []uint64{functions.Address{ID: id}.Hash()}, nil)
	return address{w, slots[0], id}
}

func (a address) name() functions.Address {
	return functions.Address{Type: a.w.function.Type, ID: a.id}
}

// Process handles a batch of messages, which it does not release.
func (w *Engine) Process(b *batch.Batch) error {
	columns := b.Columns
	for i := range b.Len() {
		row := b.Row(i)
		m := &message{Typename: columns[functions.MessageTypename].StringAt(row), Null: columns[functions.MessageValue].Null(row), Time: b.Time(row)}
		if !columns[functions.MessageCallerType].Null(row) {
			m.Caller = functions.Address{Type: columns[functions.MessageCallerType].StringAt(row), ID: columns[functions.MessageCallerID].StringAt(row)}
		}
		if !m.Null {
			m.value = columns[functions.MessageValue].BytesAt(row)
		}
		if err := w.addressOf(columns[functions.MessageID].StringAt(row)).receive(m); err != nil {
			return err
		}
	}
	return w.requests.advance()
}

func (a address) receive(m *message) error {
	declared := a.w.function.Workflow
	if slices.Contains(declared.ReadOnly, m.Typename) {
		_, err := a.call(a.newHandler(m), true)
		return err
	}
	h, err := a.loadHandler()
	switch {
	case err != nil:
		return err
	case m.Typename == functions.WorkflowReplyTypename:
		return a.receiveReply(h, m)
	case m.Typename == functions.ControlTypename:
		return a.cancel(h, string(m.value) == functions.TerminateCommand)
	case slices.Contains(declared.Signals, m.Typename) || h.awaitingSignal(m.Typename) >= 0:
		return a.receiveSignal(h, m)
	case h == nil:
		return a.resume(a.newHandler(m))
	case slices.ContainsFunc(m.chain(), func(token string) bool { return h.awaitingCall(token) >= 0 }):
		b := a.batchOf(m)
		defer b.Release()
		return a.w.guest.AnswerWithError(b, fmt.Sprintf("call cycle: %s is suspended until the call that led to this one returns", a.name()))
	}
	queued, err := a.enqueue(mailbox, "", m)
	if err != nil || queued == 0 {
		return err
	}
	h.status.Queued = queued
	return a.storeStatus(h)
}

// chain returns the tokens of the calls that await the reply to a message.
func (m *message) chain() []string {
	if m.Caller.Type != functions.CallType {
		return nil
	}
	call, _ := functions.ParseWorkflowCall(m.Caller.ID)
	return call.Chain
}

func (a address) newHandler(m *message) *handler {
	j, code := a.w.guest.NewHandler()
	return &handler{Journal: j, Code: code, message: m, status: functions.WorkflowStatus{Typename: m.Typename, Started: j.Clock, Module: j.Module}}
}

// resume runs a handler if none of its steps is pending, and then the handlers of the mailbox, until one is suspended.
func (a address) resume(h *handler) error {
	for h != nil {
		if slices.ContainsFunc(h.Journal.Steps, func(s *replay.Step) bool { return s.Pending }) {
			return a.storeHandler(h)
		}
		steps, err := a.call(h, false)
		if err == nil && len(steps) == 0 {
			h, err = a.finish(h)
		} else if err == nil {
			if h.Journal.ID == nil {
				h.Journal.ID = []byte(rand.Text())
			}
			err = a.startSteps(h, steps)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// call runs a handler once. It returns the steps at which the handler is suspended.
func (a address) call(h *handler, readOnly bool) ([]replay.IssuedStep, error) {
	if err := a.loadInputs(h); err != nil {
		return nil, err
	}
	b := a.batchOf(h.message)
	defer b.Release()
	return a.w.guest.Run(Invocation{Message: b, Slot: a.slot, Journal: h.Journal, Code: &h.Code, ReadOnly: readOnly, Canceled: h.Canceled})
}

// finish deletes a handler, and returns that of the next message in the mailbox, or nil.
func (a address) finish(h *handler) (*handler, error) {
	a.deleteHandler(h)
	m, remaining, err := a.dequeue(mailbox, "")
	if err != nil || m == nil {
		return nil, cmp.Or(err, a.renewSignals())
	}
	next := a.newHandler(m)
	next.status.Queued = remaining
	return next, nil
}

// cancel interrupts the handler's current or next sleep, signal or call. With force, it discards the handler.
func (a address) cancel(h *handler, force bool) error {
	if h == nil {
		return nil
	}
	if force {
		err := a.loadInputs(h)
		if err == nil {
			err = a.reject(h.message, "the handler was terminated while it awaited "+h.status.Awaiting, true)
		}
		if err == nil {
			h, err = a.finish(h)
		}
		if err != nil {
			return err
		}
		return a.resume(h)
	}
	h.Canceled, h.Interrupt = true, true
	if err := a.interrupt(h); err != nil {
		return err
	}
	return a.resume(h)
}

// reject makes a message a dead letter, and reports the reason to its caller.
func (a address) reject(m *message, reason string, canceled bool) error {
	b := a.batchOf(m)
	defer b.Release()
	return a.w.guest.Reject(b, reason, canceled)
}

func (a address) batchOf(m *message) *batch.Batch {
	b := a.w.incoming
	b.Column(functions.MessageType).AppendString(a.w.function.Type)
	b.Column(functions.MessageID).AppendString(a.id)
	if m.Caller.Type == "" {
		b.Column(functions.MessageCallerType).AppendNull()
		b.Column(functions.MessageCallerID).AppendNull()
	} else {
		b.Column(functions.MessageCallerType).AppendString(m.Caller.Type)
		b.Column(functions.MessageCallerID).AppendString(m.Caller.ID)
	}
	b.Column(functions.MessageTypename).AppendString(m.Typename)
	if m.Null {
		b.Column(functions.MessageValue).AppendNull()
	} else {
		b.Column(functions.MessageValue).AppendBytes(m.value)
	}
	b.EndRow(m.Time)
	return b.Finish("", 0)
}
