package workflow

import (
	"cmp"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
)

// protocol contains the rules that a handler's module was built for. A handler keeps the protocol with which it has
// started, because its journal can only be replayed under the same rules.
type protocol interface {
	// behind reports whether the handler has something to react to.
	behind(*handler) bool
	// incremental reports whether the cost of a step is independent of the journal's length. The journal is then stored
	// in pages, a long handler stays in memory, and its replays and requests wait for their turn.
	incremental() bool
	// record notes the outcome of a step in the journal.
	record(j *replay.Journal, s *replay.Step, result *outcome, now int64)
	// requestHead returns what the handler receives before the body of a response.
	requestHead(*outcome) any
	// cancelsByCall reports whether a cancellation passes from a caller to its callees, and is delivered only once.
	cancelsByCall() bool
	// interrupt delivers a cancellation to a pending step, and reports whether that step can be canceled.
	interrupt(address, *handler, *replay.Step) (bool, error)
	// fail handles the failure of a handler, and returns the handler to continue with.
	fail(a address, h *handler, failure string) (*handler, error)
}

func (h *handler) protocol() protocol {
	if h.Recoverable {
		return completionProtocol{}
	}
	return roundProtocol{}
}

// completionProtocol is the protocol from ABI 1.6 on. A handler receives one completion at a time, and pauses if it fails.
type completionProtocol struct{}

func (completionProtocol) behind(h *handler) bool {
	switch j := h.Journal; {
	case j.ID == nil || h.Rerun:
		return true
	case h.Returned:
		return h.pending.requests == 0
	default:
		return j.Delivered < j.Completed
	}
}

func (completionProtocol) incremental() bool { return true }

func (completionProtocol) record(j *replay.Journal, s *replay.Step, result *outcome, now int64) {
	j.Complete(s, now)
	s.Failed = result.Error != "" && result.Code != codeCanceled && result.Code != codeTimeout
	s.TimedOut = result.Code == codeTimeout
}

func (completionProtocol) requestHead(result *outcome) any { return result }

func (completionProtocol) cancelsByCall() bool { return true }

func (completionProtocol) interrupt(a address, h *handler, s *replay.Step) (bool, error) {
	if s.Kind == replay.StepEndpoint {
		return true, a.cancelRequest(h, s)
	}
	return true, a.cancelWait(h, s)
}

func (completionProtocol) fail(a address, h *handler, failure string) (*handler, error) {
	switch {
	case h.endsCanceled(failure):
		if deferred, err := a.deferCancellation(h); deferred || err != nil {
			return h, err
		}
		return a.discard(h, functions.WorkflowCanceled, functions.CanceledReason+": "+failure, true)
	case a.pauses(h):
		return h, cmp.Or(a.w.guest.Evict(h.Journal), a.pause(h, failure))
	}
	return a.discard(h, functions.WorkflowFailed, failure, h.Canceled)
}
