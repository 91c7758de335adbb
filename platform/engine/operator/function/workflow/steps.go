package workflow

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// outcome is the head of the response to a step.
type outcome struct {
	*endpoint.Response        // only of a request
	Typename           string `json:"typename"`
	Time               int64  `json:"time"` // the handler's clock from now on, or 0
	Code               string `json:"code"` // empty on success
	Error              string `json:"error"`
	Effect             string `json:"effect,omitempty"` // of a canceled call or request
	// Clock asks the guest to set the clock of the sandbox. Only the guest knows when a concurrent step is delivered.
	Clock bool `json:"clock,omitempty"`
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
	if h.calls = nil; !slices.ContainsFunc(steps, func(i replay.IssuedStep) bool { return i.Step.Failed }) {
		h.Round = len(j.Steps)
	}
	for _, issued := range steps {
		s, number := issued.Step, len(j.Steps)
		if s.Failed { // a retry runs it again
			number = h.Round + slices.Index(j.Steps[h.Round:], s)
		} else {
			j.Steps, s.Sent, s.Restarts = append(j.Steps, s), len(j.Sent), h.Restarts
		}
		s.Pending = true
		h.pending++
		if err := a.startStep(h, number, issued.Request); err != nil {
			return err
		}
	}
	h.Interrupt = h.Interrupt && !h.Recoverable
	return a.interrupt(h)
}

func (a address) startStep(h *handler, number int, r *replay.Request) error {
	s := h.Journal.Steps[number]
	if r.Ms != nil {
		s.Due = a.w.ctx.Clock() + r.Duration().Microseconds()
	}
	if s.Kind == replay.StepSignal && r.Invalid != "" {
		if err := a.rejectSignal(h, number, r); err != nil {
			return err
		}
	}
	switch {
	case h.Interrupt && h.Recoverable:
		return a.complete(h, number, canceled(s, effectNotSent), nil)
	case s.Kind == replay.StepEndpoint:
		return a.startRequest(h.Journal, number, r)
	case h.Interrupt || s.Kind == replay.StepSleep:
		return nil
	case s.Kind == replay.StepCall:
		return a.startCall(h, number, r)
	}
	s.Signal = r.Typename
	m, _, err := a.dequeue(signals, s.Signal)
	if m == nil {
		return err
	}
	return a.complete(h, number, outcome{Typename: m.Typename}, m.value)
}

// complete records the outcome of a step.
func (a address) complete(h *handler, number int, result outcome, value []byte) error {
	s, now := h.Journal.Steps[number], max(a.w.ctx.Clock(), h.Journal.Clock)
	if s.Kind.AdvancesClock() {
		s.Resumed, result.Time = now, now
	} else if h.Recoverable {
		result.Time, result.Clock = now, true
	}
	if s.Pending {
		h.pending--
	}
	s.Failed = h.Recoverable && result.Error != "" && result.Code != codeCanceled && result.Code != codeTimeout
	s.Response, s.Pending, s.Signal, s.Callee = nil, false, "", ""
	var head any = &result
	if s.Kind == replay.StepEndpoint {
		a.w.requests.drop(h.Journal.StepKey(number))
		a.deleteStepRecord(requestRecord(number))
		if result.Response = cmp.Or(result.Response, &endpoint.Response{}); result.Headers == nil {
			result.Headers = map[string]string{}
		}
		if !h.Recoverable {
			head = result.Response
		}
	}
	return a.putRecord(stateJournal, responseRecord(number), replay.EncodeMessage(head, value))
}

func callToken(j *replay.Journal, number int) string { return j.StepKey(number)[:callTokenBytes] }

func (a address) callOf(h *handler, number int) functions.WorkflowCall {
	return functions.WorkflowCall{Chain: append(h.message.chain(), callToken(h.Journal, number)), Caller: a.name()}
}

func (a address) startCall(h *handler, number int, r *replay.Request) error {
	call := a.callOf(h, number)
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
		if slices.Contains(a.w.options.Workflows, r.Type) {
			h.Journal.Steps[number].Callee = r.Callee().String()
		}
		return a.w.guest.Send(call.Address(), r.Callee(), r.Typename, r.Body, h.message.Time)
	}
	return a.complete(h, number, outcome{Code: codeFailed, Error: fmt.Sprintf("%s: %v", h.Journal.Steps[number].Summary, err)}, nil)
}

// awaitingCall returns the number of the pending call with a token, or -1.
func (h *handler) awaitingCall(token string) int {
	if h.calls == nil {
		h.calls = map[string]int{}
		for number, s := range h.Journal.Steps {
			if s.Pending && s.Kind == replay.StepCall {
				h.calls[callToken(h.Journal, number)] = number
			}
		}
	}
	if number, ok := h.calls[token]; ok && number < len(h.Journal.Steps) && h.Journal.Steps[number].Pending {
		return number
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
	if h.pending > 0 {
		return a.storeHandler(h) // sets the next timer
	}
	return a.resume(h)
}
