package workflow

import (
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
)

// roundProtocol is the protocol of modules that declare ABI 1.5. A handler is replayed from its start whenever all of
// its steps have completed, and a failure discards it.
type roundProtocol struct{}

func (roundProtocol) behind(h *handler) bool { return h.pending.total == 0 }

func (roundProtocol) incremental() bool { return false }

// record advances the handler's clock only after a sleep or a signal.
func (roundProtocol) record(j *replay.Journal, s *replay.Step, _ *outcome, now int64) {
	if s.Kind.IsWait() {
		s.Resumed = max(now, j.Clock)
	}
}

func (roundProtocol) requestHead(result *outcome) any { return result.Response }

func (roundProtocol) cancelsByCall() bool { return false }

// interrupt spares requests.
func (roundProtocol) interrupt(a address, h *handler, s *replay.Step) (bool, error) {
	if s.Kind == replay.StepEndpoint {
		return false, nil
	}
	return true, a.complete(h, s, canceled(s, ""), nil)
}

func (roundProtocol) fail(a address, h *handler, failure string) (*handler, error) {
	return a.discard(h, functions.WorkflowFailed, failure, h.Canceled)
}
