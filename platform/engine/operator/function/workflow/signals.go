package workflow

import (
	"cmp"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
)

// receiveSignal completes a step with a signal, or buffers the signal. h can be nil.
func (a address) receiveSignal(h *handler, m *message) error {
	if s := h.awaitingSignal(m.Typename); s != nil && h.waiting() && !h.dueBefore(min(m.Time, a.w.ctx.Clock())) {
		if err := a.complete(h, s, outcome{Typename: m.Typename}, m.value); err != nil {
			return err
		}
		return a.resume(h)
	}
	m.Time = min(m.Time, a.w.ctx.Clock())
	switch _, err := a.enqueue(signals, m.Typename, m); {
	case err != nil || h == nil:
		return cmp.Or(err, a.renewSignals())
	case h.awaitingSignal(m.Typename) == nil:
		return nil
	}
	h.noSignals = false
	return a.resume(h)
}

// dueBefore reports whether a backlog has delayed a timer that precedes a signal.
func (h *handler) dueBefore(time int64) bool {
	s := h.nextDue()
	return s != nil && s.Due < time
}

// offerSignal completes a step with the oldest buffered signal that any step awaits, unless a timer precedes that signal.
func (a address) offerSignal(h *handler) error {
	var oldest string
	var step *replay.Step
	for typename := range h.pending.waits {
		s, name := h.awaitingSignal(typename), a.firstRecord(signals.prefix(typename))
		if s != nil && name != "" && (step == nil || sequenceOf(name) < sequenceOf(oldest)) {
			step, oldest = s, name
		}
	}
	if h.noSignals = step == nil; h.noSignals {
		return nil
	}
	m, err := a.decodeStoredMessage(a.getRecord(stateInbox, oldest))
	for err == nil && h.waiting() && h.dueBefore(min(m.Time, a.w.ctx.Clock())) {
		err = a.expire(h, h.nextDue())
	}
	if err != nil || !h.waiting() {
		return err
	}
	if _, _, err := a.dequeue(signals, step.Signal); err != nil {
		return err
	}
	return a.complete(h, step, outcome{Typename: m.Typename}, m.value)
}

// invalidSignal returns the step whose signal a request rejects, or nil.
func (h *handler) invalidSignal(r *replay.Request) *replay.Step {
	if steps := h.Journal.Steps; r.Invalid != "" && r.Index >= 0 && r.Index < len(steps) && steps[r.Index].Kind == replay.StepSignal && steps[r.Index].Order > 0 {
		return steps[r.Index]
	}
	return nil
}

// rejectSignal makes that signal a dead letter.
func (a address) rejectSignal(h *handler, r *replay.Request) error {
	s := h.invalidSignal(r)
	if s == nil {
		return nil
	}
	m, err := a.signalOf(s)
	if m == nil {
		return err
	}
	return a.reject(m, "invalid signal: "+r.Invalid, false)
}

// signalOf returns the signal that has completed a step, or nil.
func (a address) signalOf(s *replay.Step) (*message, error) {
	var received outcome
	value, err := replay.DecodeMessage(a.Response(s.Number), &received)
	if err != nil || received.Code != "" {
		return nil, a.corrupt(err)
	}
	return &message{Typename: received.Typename, Time: received.Time, value: value}, nil
}

// restoreSignals returns the signals that steps have received to the front of the buffer.
func (a address) restoreSignals(steps []*replay.Step) error {
	before, err := a.loadSize(signals)
	var typenames []string
	for _, s := range steps {
		if err != nil || s.Kind != replay.StepSignal || s.Order == 0 {
			continue
		}
		var m *message
		if m, err = a.signalOf(s); m != nil {
			typenames = append(typenames, m.Typename)
			_, err = a.enqueue(signals, m.Typename, m)
		}
	}
	for _, typename := range typenames { // moves the signals that were buffered to the back
		prefix := signals.prefix(typename)
		for name := a.firstRecord(prefix); err == nil && name != "" && sequenceOf(name) < before.Next; name = a.firstRecord(prefix) {
			var m *message
			if m, _, err = a.dequeue(signals, typename); err == nil {
				_, err = a.enqueue(signals, typename, m)
			}
		}
	}
	return err
}

// renewSignals restarts the retention of the buffered signals.
func (a address) renewSignals() error {
	size, err := a.loadSize(signals)
	if err != nil || size.Messages == 0 {
		return err
	}
	a.moveTimer(timerSignals, &size.Expires, a.w.ctx.Clock()+SignalRetention.Microseconds())
	return a.storeSize(signals, size)
}

// expireSignals rejects the signals of an address without a suspended handler, unless a start is scheduled.
func (a address) expireSignals() error {
	if r, err := a.loadRun(); err != nil || r != nil && !r.Ended() {
		return cmp.Or(err, a.renewSignals())
	}
	return a.rejectBufferedSignals("no handler has awaited the signal for seven days")
}

// rejectBufferedSignals turns the buffered signals into dead letters.
func (a address) rejectBufferedSignals(reason string) error {
	size, err := a.loadSize(signals)
	if err != nil || size.Messages == 0 {
		return err
	}
	a.moveTimer(timerSignals, &size.Expires, 0)
	a.deleteRecord(stateInbox, signals.name)
	for name := a.firstRecord([]byte(signals.name)); name != ""; name = a.firstRecord([]byte(signals.name)) {
		m, err := a.decodeStoredMessage(a.getRecord(stateInbox, name))
		if err == nil {
			err = a.reject(m, reason, false)
		}
		if err != nil {
			return err
		}
		a.deleteRecord(stateInbox, name)
	}
	return nil
}
