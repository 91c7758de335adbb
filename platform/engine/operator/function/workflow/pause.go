package workflow

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/functions"
)

// pauses reports whether a failure keeps the handler. A handler without steps has no progress to keep.
func (a address) pauses(h *handler) bool {
	return (h.Journal.ID != nil || h.Continued) && !a.w.options.DiscardFailed && a.w.durable()
}

// discard makes a handler's message a dead letter, and returns the handler to continue with.
func (a address) discard(h *handler, state, reason string, tolerated bool) (*handler, error) {
	if err := a.loadMessage(h); err != nil {
		return nil, err
	}
	if state != functions.WorkflowFailed && isRunChain(h.message.chain()) {
		return a.finish(h, state, reason) // its run records the outcome
	}
	if err := a.reject(h.message, reason, tolerated); err != nil {
		return nil, err
	}
	return a.finish(h, state, reason)
}

// pause reports the failure to a caller that cannot ask for the reply again. Other callers keep waiting.
func (a address) pause(h *handler, failure string) error {
	h.status.Failure = deadletter.Cut(failure)
	ctx, text := a.w.ctx, fmt.Sprintf("workflow %s is paused: %s", a.name(), h.status.Failure)
	ctx.Log.Error("a workflow has failed and is paused", "address", a.name().String(), "error", h.status.Failure)
	ctx.Meter.Problem.Store(&operator.Problem{Text: text + "; see weir function workflow list --paused", Micros: ctx.Clock()})
	if call, ok := h.message.apiCall(); !ok || call.Repeatable() {
		return nil
	}
	b := a.batchOf(h.message)
	defer b.Release()
	return a.w.guest.AnswerWithError(b, text)
}

// retryFailedSteps withholds the unhandled failures that are recent or that the handler's error names, and reports whether
// it has any. If the replay still repeats the journal, no step or message depends on them.
func (h *handler) retryFailedSteps() (found bool) {
	for _, s := range h.Journal.Steps {
		if h.retryable(s) {
			h.update(s, func() { s.Retrying = true })
			found = true
		}
	}
	return found
}

func (h *handler) retryable(s *replay.Step) bool {
	recent := s.Number >= h.Round || s.Order > h.Reacted
	return !s.Pending && !s.Handled && (s.Failed && recent || (s.Failed || s.TimedOut) && strings.Contains(h.status.Failure, s.Summary+":"))
}

// narrowRetry restores the withheld failures that can have stopped the last replay, and reports whether there were any.
func (h *handler) narrowRetry() (found bool) {
	for _, s := range h.Journal.Steps {
		if s.Retrying && s.Repeated() && s.Order <= h.Reacted {
			h.update(s, func() { s.Retrying = false })
			found = true
		}
	}
	return found
}

// retry continues a paused handler. Its last failed steps run again, with their idempotency keys. h can be nil.
func (a address) retry(h *handler, r functions.WorkflowRetry) error {
	if h == nil || h.status.Failure == "" || r.FromStep > len(h.Journal.Steps) {
		return nil
	}
	if r.LatestCode {
		latest := a.newHandler(&message{})
		if latest.protocol() != h.protocol() {
			h.status.Failure = "the current module was built with an earlier SDK, so it cannot continue this handler"
			return a.storeStatus(h)
		}
		h.Code, h.Journal.Module, h.status.Module = latest.Code, latest.Journal.Module, latest.Journal.Module
	}
	if r.FromStep > 0 {
		if err := cmp.Or(a.cancelCallees(h, h.Journal.Steps[r.FromStep-1:]), a.restoreSignals(h.Journal.Steps[r.FromStep:])); err != nil {
			return err
		}
		a.truncate(h, r.FromStep-1)
	}
	h.retryFailedSteps()
	h.status.Failure, h.Rerun = "", true
	return a.resume(h)
}

// truncate forgets the steps from a number on, and the messages that were sent after its start. New steps get new
// idempotency keys, because a server would otherwise repeat its earlier response.
func (a address) truncate(h *handler, from int) {
	j := h.Journal
	a.dropRequests(h, from)
	for number := from; number < len(j.Steps); number++ {
		for _, name := range []string{requestRecord(number), inputRecord(number), responseRecord(number), lateRecord(number)} {
			a.deleteRecord(stateJournal, name)
		}
	}
	j.Sent, j.Steps, h.Round = j.Sent[:j.Steps[from].Sent], j.Steps[:from], from
	h.Restarts++
	for page := range h.Pages + 1 {
		h.touch(page)
	}
	h.index()
}
