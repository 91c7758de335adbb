package workflow

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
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
	if effect != "" && !s.Kind.IsWait() {
		o.Effect, o.Error = effect, o.Error+" (effect: "+effect+")"
	}
	return o
}

// control handles a command of an operator. h can be nil.
func (a address) control(h *handler, m *message) error {
	if isJSONRecord(m.value) {
		return a.command(h, m)
	}
	if retry, ok := functions.RetryOf(m.value); ok {
		return a.retry(h, retry)
	}
	state, stop := functions.WorkflowCanceled, a.cancel
	if string(m.value) == functions.TerminateCommand {
		state, stop = functions.WorkflowTerminated, a.terminate
	}
	if err := a.stopRun(h, state); err != nil || h == nil {
		return err
	}
	return stop(h)
}

// terminate discards a handler, and cancels the workflows that it is calling.
func (a address) terminate(h *handler) error {
	if err := a.cancelCallees(h, h.Journal.Steps); err != nil {
		return err
	}
	next, err := a.discard(h, functions.WorkflowTerminated, functions.TerminatedReason+" while it awaited "+h.status.Awaiting, true)
	if err != nil {
		return err
	}
	return a.resume(next)
}

// cancel interrupts the handler's current steps, or else its next ones. A paused handler issues its failed steps again,
// which are then canceled. Its completed steps stay completed, because they can be its compensation.
func (a address) cancel(h *handler) error {
	if h.protocol().cancelsByCall() && h.Canceled {
		return nil // its compensation must not be interrupted
	}
	for _, s := range h.Journal.Steps {
		if !s.Pending { // a call that has timed out
			if err := a.cancelCallee(h, s); err != nil {
				return err
			}
		}
	}
	if h.Canceled, h.Interrupt = true, true; h.status.Failure != "" && h.retryFailedSteps() {
		h.status.Failure, h.Rerun = "", true
	}
	return a.resume(h)
}

// interrupt delivers a cancellation to the pending steps.
func (a address) interrupt(h *handler) error {
	for _, s := range h.Journal.Steps {
		if !s.Pending {
			continue
		}
		delivered, err := h.protocol().interrupt(a, h, s)
		if h.Interrupt = h.Interrupt && !delivered; err != nil {
			return err
		}
	}
	return nil
}

// cancelRequest lets an attempt that has started finish, so that a compensation does not overtake it.
func (a address) cancelRequest(h *handler, s *replay.Step) error {
	switch p := a.w.requests.pending[h.Journal.StepKey(s.Number)]; {
	case p != nil && p.stop != nil:
		h.update(s, func() { s.Canceling = true })
		p.stop.Stop()
		return nil
	case s.Failed || p != nil && p.repeats:
		return a.complete(h, s, canceled(s, effectUnknown), nil)
	}
	return a.complete(h, s, canceled(s, effectNotSent), nil)
}

func (a address) cancelCallees(h *handler, steps []*replay.Step) error {
	for _, s := range steps {
		if err := a.cancelCallee(h, s); err != nil {
			return err
		}
	}
	return nil
}

// cancelCallee cancels the handler that a call to a workflow has started, unless it has replied.
func (a address) cancelCallee(h *handler, s *replay.Step) error {
	callee, invalid := functions.ParseAddress(s.Callee)
	if cancels := invalid == nil && h.protocol().cancelsByCall() && slices.Contains(a.w.options.Workflows, callee.Type); !cancels {
		return nil
	}
	if err := a.loadHeader(h); err != nil {
		return err
	}
	return a.w.guest.Send(a.callOf(h, s).Address(), callee, functions.CancelCallTypename, nil, h.message.Time)
}

// cancelWait cancels a sleep, a signal or a call.
func (a address) cancelWait(h *handler, s *replay.Step) error {
	if err := a.cancelCallee(h, s); err != nil {
		return err
	}
	if s.Attempts == 0 {
		return a.complete(h, s, canceled(s, effectNotSent), nil)
	}
	return a.complete(h, s, canceled(s, effectUnknown), nil)
}

// cancelCall cancels the handler that a workflow's call has started, or else that call in the mailbox. h can be nil.
func (a address) cancelCall(h *handler, m *message) error {
	if h == nil {
		return nil
	}
	if err := a.loadHeader(h); err != nil {
		return err
	}
	if h.message.Caller == m.Caller && h.protocol().cancelsByCall() {
		return a.cancel(h)
	}
	return a.withdraw(m)
}

// endsCanceled reports whether a failure is the error of a canceled step, with which a canceled handler normally ends.
func (h *handler) endsCanceled(failure string) bool {
	return h.Canceled && strings.Contains(failure, canceledText)
}

// deferCancellation handles an uncaught cancellation that has interrupted only requests that completed nevertheless. The
// handler receives their responses instead, and its next step is canceled, where it may be prepared to compensate.
func (a address) deferCancellation(h *handler) (deferred bool, _ error) {
	var completions []func() error
	for _, s := range h.Journal.Steps {
		if s.Order <= h.Journal.Delivered {
			continue
		}
		var was outcome
		body, err := replay.DecodeMessage(a.Response(s.Number), &was)
		if err != nil || was.Effect != effectCompleted {
			return false, a.corrupt(err)
		}
		completions = append(completions, func() error { return a.complete(h, s, outcome{Response: was.Response}, body) })
	}
	for _, complete := range completions {
		if err := complete(); err != nil {
			return false, err
		}
		h.Interrupt = true
	}
	return len(completions) > 0, nil
}
