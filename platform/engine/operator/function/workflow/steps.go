package workflow

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/record/functions"
)

// outcome is the head of the response to a step.
type outcome struct {
	*endpoint.Response        // only of a request
	Typename           string `json:"typename"`
	Time               int64  `json:"time"` // the handler's clock from now on, or 0
	Code               string `json:"code"` // empty on success
	Error              string `json:"error"`
	Effect             string `json:"effect,omitempty"` // of a canceled call or request
}

// The codes of failed steps.
const (
	codeTimeout  = "timeout"
	codeCanceled = "canceled"
	codeFailed   = "failed"
)

const callTokenBytes = 16

// startSteps adds steps to a handler's journal and starts them. Some can complete immediately.
func (a address) startSteps(h *handler, steps []replay.IssuedStep) error {
	j := h.Journal
	if len(steps) > 0 && h.pending.requests+len(h.pending.calls) == 0 && !slices.ContainsFunc(steps, func(i replay.IssuedStep) bool { return i.Step.Retrying }) {
		h.Round = len(j.Steps)
	}
	for _, issued := range steps {
		s := issued.Step
		if s.Number == replay.Unnumbered {
			j.Steps, s.Number, s.Restarts = append(j.Steps, s), len(j.Steps), h.Restarts
			h.touch(s.Number / stepsPerPage)
			if err := a.rejectSignal(h, issued.Request); err != nil {
				return err
			}
		}
		if s.Dropped() {
			continue
		}
		if err := a.startStep(h, s, issued.Request); err != nil {
			return err
		}
	}
	return nil
}

// startStep sends nothing if the step is about to be canceled.
func (a address) startStep(h *handler, s *replay.Step, r *replay.Request) error {
	now := a.w.ctx.Clock()
	h.update(s, func() {
		s.Pending, s.Retrying, s.Order, s.Started, s.Due = true, false, 0, now, r.Due(now)
		switch {
		case s.Kind == replay.StepEndpoint:
			s.Due = 0
		case s.Kind == replay.StepSignal:
			if s.Signal = r.Typename; h.invalidSignal(r) != nil {
				s.Due = h.invalidSignal(r).Due
			}
		}
	})
	if len(r.Body) > 0 {
		if err := a.putRecord(stateJournal, inputRecord(s.Number), encodeCompact(previewOf(r.Typename, r.Body))); err != nil {
			return err
		}
	}
	switch interrupted := h.Interrupt && !h.Returned; {
	case s.Kind == replay.StepEndpoint:
		return a.startRequest(h, s, r)
	case s.Kind == replay.StepCall && s.TimedOut: // the callee already has the message
		if late, err := functions.ParseReply(a.getRecord(stateJournal, lateRecord(s.Number))); err == nil && !interrupted {
			a.deleteRecord(stateJournal, lateRecord(s.Number))
			return a.completeCall(h, s, &late)
		}
	case s.Kind == replay.StepCall && !interrupted:
		return a.startCall(h, s, r)
	}
	return nil
}

// complete records the outcome of a step.
func (a address) complete(h *handler, s *replay.Step, result outcome, value []byte) error {
	h.update(s, func() {
		h.protocol().record(h.Journal, s, &result, a.w.ctx.Clock())
		if s.Pending, s.Canceling, s.Signal = false, false, ""; !s.TimedOut {
			s.Callee = ""
		}
	})
	result.Time, h.Bytes = s.Resumed, h.Bytes+len(value)
	var head any = &result
	if s.Kind == replay.StepEndpoint {
		a.w.requests.drop(h.Journal.StepKey(s.Number))
		a.deleteRecord(stateJournal, requestRecord(s.Number))
		if result.Response = cmp.Or(result.Response, &endpoint.Response{}); result.Headers == nil {
			result.Headers = map[string]string{}
		}
		head = h.protocol().requestHead(&result)
	}
	return a.putRecord(stateJournal, responseRecord(s.Number), replay.EncodeMessage(head, value))
}

func callToken(j *replay.Journal, s *replay.Step) string { return j.StepKey(s.Number)[:callTokenBytes] }

func (a address) callOf(h *handler, s *replay.Step) functions.WorkflowCall {
	return functions.WorkflowCall{Chain: append(h.message.chain(), callToken(h.Journal, s)), Caller: a.name()}
}

func (a address) startCall(h *handler, s *replay.Step, r *replay.Request) error {
	call := a.callOf(h, s)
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
		s.Callee, s.Attempts = r.Callee().String(), s.Attempts+1
		return a.w.guest.Send(call.Address(), r.Callee(), r.Typename, r.Body, h.message.Time)
	}
	return a.complete(h, s, outcome{Code: codeFailed, Error: fmt.Sprintf("%s: %v", s.Summary, err)}, nil)
}

// receiveReply completes a call. It ignores a second reply and one after a cancellation, and keeps a late one for a retry.
func (a address) receiveReply(h *handler, m *message) error {
	reply, err := functions.ParseReply(m.value)
	call, ok := functions.ParseWorkflowCall(reply.Call)
	switch {
	case err != nil || !ok:
		return a.reject(m, "invalid reply to a call", false)
	case isRunChain(call.Chain) && reply.Typename != functions.RefusalTypename:
		return a.storeResult(reply.Call, &reply)
	case h == nil:
		return nil
	}
	token := call.Chain[len(call.Chain)-1]
	if s := h.pending.calls[token]; s != nil {
		if err := a.completeCall(h, s, &reply); err != nil {
			return err
		}
		return a.resume(h)
	}
	if s := h.pending.expired[token]; s != nil && s.TimedOut && !s.Handled && a.getRecord(stateJournal, lateRecord(s.Number)) == nil {
		return a.putRecord(stateJournal, lateRecord(s.Number), m.value)
	}
	return nil
}

func (a address) completeCall(h *handler, s *replay.Step, reply *functions.Reply) error {
	result, value := outcome{Typename: reply.Typename}, reply.Value
	if reply.Typename == functions.RefusalTypename {
		result, value = outcome{Code: codeFailed, Error: fmt.Sprintf("%s: %s", s.Summary, value)}, nil
	}
	return a.complete(h, s, result, value)
}
