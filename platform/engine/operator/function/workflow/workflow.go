package workflow

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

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

	value      []byte
	detached   bool
	headerOnly bool // the value is only in keyed state
}

// maxCachedValueBytes is the size up to which the value of a suspended handler's message stays in memory.
const maxCachedValueBytes = 512

// detach releases the batch or the record that the message points into.
func (m *message) detach() {
	m.Caller, m.Typename = functions.Address{Type: strings.Clone(m.Caller.Type), ID: strings.Clone(m.Caller.ID)}, strings.Clone(m.Typename)
	if len(m.value) > maxCachedValueBytes {
		m.value, m.headerOnly = nil, true
	}
	m.value, m.detached = bytes.Clone(m.value), true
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
	w.beginSlice()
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
		if err := cmp.Or(w.addressOf(columns[functions.MessageID].StringAt(row)).receive(m), w.shrink()); err != nil {
			return err
		}
	}
	return w.advance()
}

func (a address) receive(m *message) error {
	declared := a.w.function.Workflow
	if slices.Contains(declared.ReadOnly, m.Typename) {
		o, err := a.call(a.newHandler(m), true)
		if err != nil || o.Failure == "" {
			return err
		}
		return a.reject(m, o.Failure, false)
	}
	h, err := a.loadHandler()
	switch {
	case err != nil:
		return err
	case m.Typename == functions.WorkflowReplyTypename:
		return a.receiveReply(h, m)
	case m.Typename == functions.ControlTypename:
		return a.control(h, m)
	case m.Typename == functions.CancelCallTypename && m.chain() != nil:
		return a.cancelCall(h, m)
	case slices.Contains(declared.Signals, m.Typename) || h.awaitingSignal(m.Typename) != nil:
		return a.receiveSignal(h, m)
	case h == nil:
		return a.resume(a.newHandler(m))
	case slices.ContainsFunc(m.chain(), func(token string) bool { return h.pending.calls[token] != nil }):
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
