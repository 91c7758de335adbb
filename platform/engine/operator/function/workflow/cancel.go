package workflow

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/record/functions"
)

// The effects that a canceled step reports.
const (
	effectNotSent   = "not_sent"
	effectCompleted = "completed"
	effectUnknown   = "unknown"
)

// canceledText is part of the error of every canceled step. The ABI specifies it, because a failure reaches the host only
// as text.
const canceledText = "the workflow was canceled"

// canceled returns the outcome of a canceled step. Only calls and requests have an effect.
func canceled(s *replay.Step, effect string) outcome {
	o := outcome{Code: codeCanceled, Error: s.Summary + ": " + canceledText}
	if effect != "" && !s.Kind.AdvancesClock() {
		o.Effect, o.Error = effect, o.Error+" (effect: "+effect+")"
	}
	return o
}

// control handles a command of an operator. h can be nil.
func (a address) control(h *handler, command []byte) error {
	retry, isRetry := functions.RetryOf(command)
	switch {
	case h == nil:
		return nil
	case isRetry:
		return a.retry(h, retry)
	case string(command) == functions.TerminateCommand:
		return a.terminate(h)
	}
	return a.cancel(h)
}

// terminate discards a handler.
func (a address) terminate(h *handler) error {
	err := a.loadMessage(h)
	if err == nil {
		err = a.reject(h.message, functions.TerminatedReason+" while it awaited "+h.status.Awaiting, true)
	}
	if err == nil {
		h, err = a.finish(h)
	}
	if err != nil {
		return err
	}
	return a.resume(h)
}

// cancel interrupts the handler's current steps, or else its next ones.
func (a address) cancel(h *handler) error {
	if h.Recoverable && h.Canceled {
		return nil // its compensation must not be interrupted
	}
	h.Canceled, h.Interrupt = true, true
	if h.status.Failure != "" {
		for _, number := range h.failedSteps() {
			h.Interrupt, h.status.Failure = false, ""
			if err := a.complete(h, number, canceled(h.Journal.Steps[number], effectUnknown), nil); err != nil {
				return err
			}
		}
	}
	if err := a.interrupt(h); err != nil {
		return err
	}
	return a.resume(h)
}

// interrupt delivers a cancellation to the pending steps. Before ABI 1.6, it spares requests.
func (a address) interrupt(h *handler) (err error) {
	if !h.Interrupt {
		return nil
	}
	for number, s := range h.Journal.Steps {
		switch {
		case !s.Pending || !h.Recoverable && s.Kind == replay.StepEndpoint:
			continue
		case !h.Recoverable:
			err = a.complete(h, number, canceled(s, ""), nil)
		case s.Kind == replay.StepEndpoint:
			err = a.cancelRequest(h, number)
		default:
			err = a.cancelWait(h, number)
		}
		if h.Interrupt = false; err != nil {
			return err
		}
	}
	return nil
}

// cancelRequest lets an attempt that has started finish, so that a compensation does not overtake it.
func (a address) cancelRequest(h *handler, number int) error {
	s, p := h.Journal.Steps[number], a.w.requests.pending[h.Journal.StepKey(number)]
	if p.stop != nil {
		s.Canceling = true
		p.stop.Stop()
		return nil
	}
	result := requestResult{pendingRequest: p, err: endpoint.ErrStopped}
	return a.complete(h, number, canceled(s, result.effect()), nil)
}

// cancelWait cancels a sleep, a signal or a call. If the callee is a workflow, it is canceled too.
func (a address) cancelWait(h *handler, number int) error {
	s := h.Journal.Steps[number]
	if callee, err := functions.ParseAddress(s.Callee); err == nil && slices.Contains(a.w.options.Workflows, callee.Type) {
		if err := a.loadMessage(h); err != nil {
			return err
		}
		if err := a.w.guest.Send(a.callOf(h, number).Address(), callee, functions.CancelCallTypename, nil, h.message.Time); err != nil {
			return err
		}
	}
	return a.complete(h, number, canceled(s, effectUnknown), nil)
}

// cancelCall cancels the handler that a workflow's call has started, or else that call in the mailbox. h can be nil.
func (a address) cancelCall(h *handler, m *message) error {
	if h == nil {
		return nil
	}
	if err := a.loadMessage(h); err != nil {
		return err
	}
	if h.message.Caller == m.Caller && h.Recoverable {
		return a.cancel(h)
	}
	return a.withdraw(m)
}

// endsCanceled reports whether a failure is the error of a canceled step, with which a canceled handler normally ends.
func (h *handler) endsCanceled(failure string) bool {
	return h.Canceled && strings.Contains(failure, canceledText)
}
