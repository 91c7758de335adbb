package workflow

import "github.com/weirstream/weir/platform/record/functions"

// Each call in the mailbox that can be repeated or canceled has a record in stateInbox, with one of these values.
const (
	callQueued    = "q"
	callWithdrawn = "w"
)

// apiCall returns the call of an application that awaits the reply to a message.
func (m *message) apiCall() (functions.CallID, bool) {
	if m.Caller.Type != functions.CallType || m.chain() != nil {
		return functions.CallID{}, false
	}
	call, err := functions.ParseCallID(m.Caller.ID)
	return call, err == nil
}

// callRecord returns the name of a message's record, or an empty string.
func (m *message) callRecord() string {
	if chain := m.chain(); len(chain) > 0 {
		return "c" + chain[len(chain)-1]
	}
	if call, ok := m.apiCall(); ok && call.Repeatable() {
		return "k" + call.Call
	}
	return ""
}

// repeats reports whether a call has the idempotency key of the suspended handler or of a waiting call. Its caller then
// receives the reply to that one.
func (a address) repeats(h *handler, m *message) (bool, error) {
	name := m.callRecord()
	if _, ok := m.apiCall(); !ok || name == "" {
		return false, nil
	}
	err := a.loadHeader(h)
	return err == nil && (h.message.callRecord() == name || a.getRecord(stateInbox, name) != nil), err
}

// wait adds a message to the mailbox of a suspended handler.
func (a address) wait(h *handler, m *message) error {
	if repeated, err := a.repeats(h, m); repeated || err != nil {
		return err
	}
	queued, err := a.enqueue(mailbox, "", m)
	if name := m.callRecord(); err == nil && queued > 0 && name != "" {
		err = a.putRecord(stateInbox, name, []byte(callQueued))
	}
	if err != nil || queued == 0 {
		return err
	}
	h.status.Queued = queued
	return a.storeStatus(h)
}

// withdraw keeps the handler of a waiting call from starting.
func (a address) withdraw(m *message) error {
	if name := m.callRecord(); a.getRecord(stateInbox, name) != nil {
		return a.putRecord(stateInbox, name, []byte(callWithdrawn))
	}
	return nil
}

// nextMessage removes and returns the next message of the mailbox, or nil.
func (a address) nextMessage() (m *message, remaining int, err error) {
	for {
		if m, remaining, err = a.dequeue(mailbox, ""); m == nil || m.callRecord() == "" {
			return m, remaining, err
		}
		withdrawn := string(a.getRecord(stateInbox, m.callRecord())) == callWithdrawn
		if a.deleteRecord(stateInbox, m.callRecord()); !withdrawn {
			return m, remaining, err
		}
	}
}
