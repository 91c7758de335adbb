package workflow

import (
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/functions"
)

// pauses reports whether a failure keeps the handler. A handler without steps has no progress to keep.
func (a address) pauses(h *handler) bool {
	return h.Recoverable && h.Journal.ID != nil && !a.w.options.DiscardFailed && a.w.durable()
}

// fail handles the failure of a handler, and returns the handler to continue with.
func (a address) fail(h *handler, failure string) (*handler, error) {
	switch {
	case h.Recoverable && h.endsCanceled(failure):
		failure = functions.CanceledReason + ": " + failure
	case a.pauses(h):
		return h, a.pause(h, failure)
	}
	if err := a.reject(h.message, failure, h.Canceled); err != nil {
		return nil, err
	}
	return a.finish(h)
}

// pause reports the failure to a caller that cannot ask for the reply again. Other callers keep waiting.
func (a address) pause(h *handler, failure string) error {
	h.status.Failure, h.status.Steps = deadletter.Cut(failure), len(h.Journal.Steps)
	ctx, text := a.w.ctx, fmt.Sprintf("workflow %s is paused: %s", a.name(), h.status.Failure)
	ctx.Log.Error("a workflow has failed and is paused", "address", a.name().String(), "error", h.status.Failure)
	ctx.Meter.Problem.Store(&operator.Problem{Text: text + "; see weir function workflow list --paused", Micros: ctx.Clock()})
	if call, ok := h.message.apiCall(); !ok || call.Way != functions.AtOnce {
		return nil
	}
	b := a.batchOf(h.message)
	defer b.Release()
	return a.w.guest.AnswerWithError(b, text)
}

// failedSteps returns the failed calls and requests on whose outcome no later step or message can depend.
func (h *handler) failedSteps() (numbers []int) {
	for number := h.Round; number < len(h.Journal.Steps); number++ {
		if h.Journal.Steps[number].Failed {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// retry continues a paused handler. Its last failed steps run again, with their idempotency keys.
func (a address) retry(h *handler, r functions.WorkflowRetry) error {
	if h.status.Failure == "" || r.FromStep > len(h.Journal.Steps) {
		return nil
	}
	if r.LatestCode {
		latest := a.newHandler(&message{})
		if !latest.Recoverable {
			h.status.Failure = "the current module was built with an earlier SDK, so it cannot continue this handler"
			return a.storeStatus(h)
		}
		h.Code, h.Journal.Module, h.status.Module = latest.Code, latest.Journal.Module, latest.Journal.Module
	}
	if r.FromStep > 0 {
		a.truncate(h, r.FromStep-1)
	}
	for _, number := range h.failedSteps() {
		a.deleteStepRecord(responseRecord(number))
	}
	h.status.Failure = ""
	return a.resume(h)
}

// truncate forgets the steps from a number on, and the messages that were sent after its start. New steps get new
// idempotency keys, because a server would otherwise repeat its earlier response.
func (a address) truncate(h *handler, from int) {
	j := h.Journal
	for number := from; number < len(j.Steps); number++ {
		a.deleteStepRecord(responseRecord(number))
	}
	j.Sent, j.Steps, h.Round = j.Sent[:j.Steps[from].Sent], j.Steps[:from], from
	h.Restarts++
}

// rejectSignal makes the signal of the previous step a dead letter. The step that awaits another one keeps its timeout.
func (a address) rejectSignal(h *handler, number int, r *replay.Request) error {
	steps := h.Journal.Steps
	if number == 0 || steps[number-1].Kind != replay.StepSignal {
		return nil
	}
	var received outcome
	value, err := replay.DecodeMessage(a.getRecord(stateJournal, responseRecord(number-1)), &received)
	if err != nil || received.Code != "" {
		return a.corrupt(err)
	}
	steps[number].Due = steps[number-1].Due
	return a.reject(&message{Typename: received.Typename, Time: received.Time, value: value}, "invalid signal: "+r.Invalid, true)
}
