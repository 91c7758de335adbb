package workflow

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// outcome is the head of the response to a call, a sleep or a signal.
type outcome struct {
	Typename string `json:"typename"`
	Time     int64  `json:"time"` // the handler's clock from now on, or 0
	Code     string `json:"code"` // empty on success
	Error    string `json:"error"`
}

// The codes of failed steps.
const (
	codeTimeout  = "timeout"
	codeCanceled = "canceled"
	codeFailed   = "failed"
)

const (
	callTokenBytes = 16
	// firingsPerTurn bounds the timers that fire before the task can attend to barriers and input again.
	firingsPerTurn = 256
)

// startSteps adds steps to a handler's journal and starts them. Some can complete immediately.
func (a address) startSteps(h *handler, steps []replay.IssuedStep) error {
	j := h.Journal
	for _, issued := range steps {
		s, r, number := issued.Step, issued.Request, len(j.Steps)
		j.Steps, s.Pending = append(j.Steps, s), true
		if r.Ms != nil {
			s.Due = a.w.ctx.Clock() + r.Duration().Microseconds()
		}
		var err error
		switch {
		case s.Kind == replay.StepEndpoint:
			err = a.startRequest(j, number, r)
		case h.Interrupt:
		case s.Kind == replay.StepCall:
			err = a.startCall(h, number, r)
		case s.Kind == replay.StepSignal:
			var m *message
			s.Signal = r.Typename
			if m, _, err = a.dequeue(signals, s.Signal); m != nil {
				err = a.complete(h, number, outcome{Typename: m.Typename}, m.value)
			}
		}
		if err != nil {
			return err
		}
	}
	return a.interrupt(h)
}

// interrupt delivers a cancellation to the pending steps. It spares requests, whose outcome the handler needs in order to
// compensate for them.
func (a address) interrupt(h *handler) error {
	if !h.Interrupt {
		return nil
	}
	for number, s := range h.Journal.Steps {
		if s.Pending && s.Kind != replay.StepEndpoint {
			h.Interrupt = false
			if err := a.complete(h, number, outcome{Code: codeCanceled, Error: s.Summary + ": the workflow was canceled"}, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// complete records the outcome of a call, a sleep or a signal.
func (a address) complete(h *handler, number int, result outcome, value []byte) error {
	s := h.Journal.Steps[number]
	if s.Kind.AdvancesClock() {
		s.Resumed = max(a.w.ctx.Clock(), h.Journal.Clock)
		result.Time = s.Resumed
	}
	return a.storeResponse(h.Journal, number, replay.EncodeMessage(result, value))
}

func callToken(j *replay.Journal, number int) string { return j.StepKey(number)[:callTokenBytes] }

func (a address) startCall(h *handler, number int, r *replay.Request) error {
	call := functions.WorkflowCall{Chain: append(h.message.chain(), callToken(h.Journal, number)), Caller: a.name()}
	err := r.Callee().Check()
	switch {
	case err != nil:
	case len(call.Chain) > functions.MaxCallDepth:
		err = fmt.Errorf("the chain of nested calls exceeds the maximum depth of %d", functions.MaxCallDepth)
	case len(r.Typename) > functions.MaxTypenameBytes || functions.Internal(r.Typename):
		err = fmt.Errorf("the type name is reserved or exceeds the limit of %d bytes", functions.MaxTypenameBytes)
	case len(r.Body) > functions.MaxValueBytes:
		err = fmt.Errorf("the value is %d bytes long, but the limit is %d", len(r.Body), functions.MaxValueBytes)
	default:
		return a.w.guest.Send(functions.Address{Type: functions.CallType, ID: call.String()}, r.Callee(), r.Typename, r.Body, h.message.Time)
	}
	return a.complete(h, number, outcome{Code: codeFailed, Error: fmt.Sprintf("%s: %v", h.Journal.Steps[number].Summary, err)}, nil)
}

// awaitingCall returns the number of the pending call with a token, or -1.
func (h *handler) awaitingCall(token string) int {
	for number, s := range h.Journal.Steps {
		if s.Pending && s.Kind == replay.StepCall && callToken(h.Journal, number) == token {
			return number
		}
	}
	return -1
}

// awaitingSignal returns the number of the pending step that awaits a signal, or -1. The handler can be nil.
func (h *handler) awaitingSignal(typename string) int {
	if h == nil {
		return -1
	}
	return slices.IndexFunc(h.Journal.Steps, func(s *replay.Step) bool { return s.Pending && s.Kind == replay.StepSignal && s.Signal == typename })
}

// receiveReply completes a call. It ignores a second reply, and a reply after a timeout or a cancellation.
func (a address) receiveReply(h *handler, m *message) error {
	reply, err := functions.ParseReply(m.value)
	call, ok := functions.ParseWorkflowCall(reply.Call)
	if err != nil || !ok {
		return a.reject(m, "invalid reply to a call", false)
	}
	if h == nil {
		return nil
	}
	number := h.awaitingCall(call.Chain[len(call.Chain)-1])
	if number < 0 {
		return nil
	}
	result, value := outcome{Typename: reply.Typename}, reply.Value
	if reply.Typename == functions.RefusalTypename {
		result, value = outcome{Code: codeFailed, Error: fmt.Sprintf("%s: %s", h.Journal.Steps[number].Summary, value)}, nil
	}
	if err := a.complete(h, number, result, value); err != nil {
		return err
	}
	return a.resume(h)
}

func (a address) receiveSignal(h *handler, m *message) error {
	if number := h.awaitingSignal(m.Typename); number >= 0 {
		if due := h.Journal.Steps[number].Due; due != 0 && due < min(m.Time, a.w.ctx.Clock()) { // a backlog has delayed the timeout
			if err := a.expireSteps(h, due); err != nil {
				return err
			}
			return a.receive(m)
		}
		if err := a.complete(h, number, outcome{Typename: m.Typename}, m.value); err != nil {
			return err
		}
		return a.resume(h)
	}
	if _, err := a.enqueue(signals, m.Typename, m); err != nil || h != nil {
		return err
	}
	return a.renewSignals()
}

// timerHorizon returns the time up to which timers can fire. They wait for the messages that were stored before them.
func (w *Engine) timerHorizon(now int64) int64 {
	if w.head == nil {
		return now
	}
	return w.head.Horizon(now)
}

// horizonPoll is how often a task checks whether delayed timers can fire.
const horizonPoll = 10 * time.Millisecond

// NextTimer implements operator.TimerScheduler.
func (w *Engine) NextTimer(now, stored int64) int64 {
	if stored <= now && w.timerHorizon(now) < stored {
		return now + horizonPoll.Microseconds()
	}
	return stored
}

// Timers handles some of the timers that are due.
func (w *Engine) Timers(now int64) error {
	backend := w.ctx.State
	now = w.timerHorizon(now)
	if next, ok := backend.NextTimer(state.ProcessingTime); !ok || next > now || w.ctx.Crowded != nil && w.ctx.Crowded() {
		return nil
	}
	state.MakeRoom(backend)
	w.due = backend.Due(state.ProcessingTime, now, firingsPerTurn, w.due[:0])
	for _, d := range w.due {
		a := w.addressAt(d.Slot)
		h, err := a.loadHandler()
		switch {
		case err != nil:
		case h != nil && w.awaitsFeedback(h):
			a.moveTimer(timerSteps, &h.status.Until, w.ctx.Clock()+dispatch.FeedbackGrace.Microseconds())
			err = a.storeStatus(h)
		case h != nil:
			err = a.expireSteps(h, now)
		case d.Timer.Name == timerSignals:
			err = a.expireSignals()
		}
		if err != nil {
			return err
		}
	}
	return w.requests.advance()
}

// awaitsFeedback reports whether a signal or a reply that was sent before the handler's timeout may still be in flight.
func (w *Engine) awaitsFeedback(h *handler) bool {
	return w.head != nil && slices.ContainsFunc(h.Journal.Steps, func(s *replay.Step) bool {
		return s.Pending && s.Due != 0 && s.Kind != replay.StepSleep && w.head.AwaitsFeedback(s.Due, w.ctx.Clock())
	})
}

// expireSteps completes the sleeps that have ended and the steps that have timed out.
func (a address) expireSteps(h *handler, now int64) error {
	for number, s := range h.Journal.Steps {
		if !s.Pending || s.Due == 0 || s.Due > now {
			continue
		}
		var result outcome
		if s.Kind != replay.StepSleep {
			result = outcome{Code: codeTimeout, Error: s.Summary + ": timed out"}
		}
		if err := a.complete(h, number, result, nil); err != nil {
			return err
		}
	}
	return a.resume(h)
}
