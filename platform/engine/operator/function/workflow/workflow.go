package workflow

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi"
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
	// Recoverable is set if the handler has started on a module of ABI 1.6 or later.
	Recoverable bool `json:"recoverable,omitempty"`
	Round       int  `json:"round,omitempty"`    // the first step of the last suspension
	Restarts    int  `json:"restarts,omitempty"` // from a step

	message *message // nil until it is needed
	status  functions.WorkflowStatus
	stored  bool
	pending int            // steps
	calls   map[string]int // the pending calls by their tokens; nil until it is needed
	// cached is set while the handlerCache has it, and dirty if its record is then outdated.
	cached, dirty bool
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
		_, failure, err := a.call(a.newHandler(m), true)
		if err != nil || failure == "" {
			return err
		}
		return a.reject(m, failure, false)
	}
	h, err := a.loadHandler()
	switch {
	case err != nil:
		return err
	case m.Typename == functions.WorkflowReplyTypename:
		return a.receiveReply(h, m)
	case m.Typename == functions.ControlTypename:
		return a.control(h, m.value)
	case m.Typename == functions.CancelCallTypename && m.chain() != nil:
		return a.cancelCall(h, m)
	case slices.Contains(declared.Signals, m.Typename) || h.awaitingSignal(m.Typename) >= 0:
		return a.receiveSignal(h, m)
	case h == nil:
		return a.resume(a.newHandler(m))
	case slices.ContainsFunc(m.chain(), func(token string) bool { return h.awaitingCall(token) >= 0 }):
		b := a.batchOf(m)
		defer b.Release()
		return a.w.guest.AnswerWithError(b, fmt.Sprintf("call cycle: %s is suspended until the call that led to this one returns", a.name()))
	}
	return a.wait(h, m)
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
	j, code, minor := a.w.guest.NewHandler()
	return &handler{
		Journal: j, Code: code, Recoverable: minor >= abi.RecoveryMinor, message: m,
		status: functions.WorkflowStatus{Typename: m.Typename, Started: j.Clock, Module: j.Module},
	}
}

// After this many messages or bytes of a mailbox, the task attends to barriers and other addresses.
const (
	messagesPerTurn = 10_000
	bytesPerTurn    = 32 << 20
)

// resume runs a handler if none of its steps is pending, and then the handlers of the mailbox, until one is suspended.
func (a address) resume(h *handler) error {
	if h != nil && h.cached && h.pending > 0 {
		h.dirty = true // its timer can only have become too early
		return nil
	}
	for messages, bytes := 0, 0; h != nil; {
		if h.pending > 0 || h.status.Failure != "" || messages > messagesPerTurn || bytes > bytesPerTurn {
			return a.storeHandler(h)
		}
		next, err := a.run(h)
		if err != nil {
			return err
		}
		if next != h {
			h, messages, bytes = next, messages+1, bytes+len(h.message.value)
		}
	}
	return nil
}

// run calls a handler once, and returns the handler to continue with, or nil.
func (a address) run(h *handler) (*handler, error) {
	sent := len(h.Journal.Sent)
	steps, failure, err := a.call(h, false)
	switch {
	case err != nil:
		return nil, err
	case failure != "":
		h.Journal.Sent = h.Journal.Sent[:sent] // the call has emitted nothing
		return a.fail(h, failure)
	case len(steps) == 0:
		return a.finish(h)
	case h.Journal.ID == nil:
		h.Journal.ID = []byte(rand.Text())
	}
	return h, a.startSteps(h, steps)
}

// call returns the steps at which a handler is suspended, or its failure.
func (a address) call(h *handler, readOnly bool) (_ []replay.IssuedStep, failure string, _ error) {
	if err := a.loadInputs(h); err != nil {
		return nil, "", err
	}
	b := a.batchOf(h.message)
	defer b.Release()
	return a.w.guest.Run(Invocation{Message: b, Slot: a.slot, Journal: h.Journal, Code: &h.Code, ReadOnly: readOnly})
}

// finish deletes a handler, and returns that of the next message in the mailbox, or nil.
func (a address) finish(h *handler) (*handler, error) {
	a.deleteHandler(h)
	m, remaining, err := a.nextMessage()
	if err != nil || m == nil {
		return nil, cmp.Or(err, a.renewSignals())
	}
	next := a.newHandler(m)
	next.status.Queued = remaining
	return next, nil
}

// reject makes a message a dead letter, and reports the reason to its caller.
func (a address) reject(m *message, reason string, tolerated bool) error {
	b := a.batchOf(m)
	defer b.Release()
	return a.w.guest.Reject(b, reason, tolerated)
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
