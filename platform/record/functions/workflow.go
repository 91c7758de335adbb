package functions

import (
	"fmt"
	"strings"
)

// The values of control messages to workflows.
const (
	CancelCommand    = "cancel"
	TerminateCommand = "terminate"
)

// WorkflowRetry is the control message that continues a paused handler.
type WorkflowRetry struct {
	LatestCode bool // continue on the current module and configuration
	FromStep   int  // the first step that runs again, counted from 1; 0 reruns only the failed steps
}

const retryFormat = "retry %t %d"

// Command returns the value of the message.
func (r WorkflowRetry) Command() []byte {
	return fmt.Appendf(nil, retryFormat, r.LatestCode, r.FromStep)
}

// RetryOf returns false for any other command.
func RetryOf(command []byte) (r WorkflowRetry, ok bool) {
	_, err := fmt.Sscanf(string(command), retryFormat, &r.LatestCode, &r.FromStep)
	return r, err == nil
}

// CancelCallTypename is the type name of the message by which a workflow cancels its call to another. Its caller is that call.
const CancelCallTypename = Namespace + "/cancel"

// The reason of a dead letter starts with one of these texts if its handler was ended on purpose. They are part of the
// stored format.
const (
	TerminatedReason = "the handler was terminated"
	CanceledReason   = "the handler was canceled"
)

// EndedOnPurpose reports whether the reason of a dead letter is a termination or a cancellation.
func EndedOnPurpose(reason string) bool {
	return strings.HasPrefix(reason, TerminatedReason) || strings.HasPrefix(reason, CanceledReason)
}

// WorkflowStatusState is the name of the state that contains a WorkflowStatus in JSON while a handler is suspended.
const WorkflowStatusState = "workflow.status"

// WorkflowStatus describes a suspended handler. Times are in microseconds.
type WorkflowStatus struct {
	Typename string `json:"typename"` // of the message that started it
	Started  int64  `json:"started"`
	Module   string `json:"module"`
	Awaiting string `json:"awaiting"`
	Until    int64  `json:"until,omitempty"`  // when a sleep ends or a timeout expires
	Queued   int    `json:"queued,omitempty"` // messages that wait for the handler to complete
	// Failure is set while the handler is paused.
	Failure  string `json:"failure,omitempty"`
	Steps    int    `json:"steps,omitempty"`
	Canceled bool   `json:"canceled,omitempty"`
}

// MaxCallDepth is the number of workflows that can await each other in a chain of calls.
const MaxCallDepth = 32

// WorkflowCall identifies a call by a workflow. The callee sees its string form as the ID of a caller of CallType, so any
// function can reply to it, even later.
//
//	w/<token>.<token>.../<namespace>/<name>/<id>
type WorkflowCall struct {
	// Chain has a token for each call that led to this one, followed by the token of this call.
	Chain  []string
	Caller Address
}

const (
	workflowCallPrefix = "w/"
	maxChainBytes      = MaxCallDepth * 32
)

func (c WorkflowCall) String() string {
	return workflowCallPrefix + strings.Join(c.Chain, ".") + "/" + c.Caller.String()
}

// Address returns the caller that the callee sees.
func (c WorkflowCall) Address() Address { return Address{Type: CallType, ID: c.String()} }

// ParseWorkflowCall returns the call that an ID of CallType identifies. It returns false for any other ID.
func ParseWorkflowCall(id string) (WorkflowCall, bool) {
	rest, ok := strings.CutPrefix(id, workflowCallPrefix)
	if !ok {
		return WorkflowCall{}, false
	}
	chain, address, _ := strings.Cut(rest, "/")
	caller, err := ParseAddress(address)
	if err != nil || len(chain) > maxChainBytes {
		return WorkflowCall{}, false
	}
	return WorkflowCall{Chain: strings.Split(chain, "."), Caller: caller}, true
}
