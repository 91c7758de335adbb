package replay

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/functions"
)

// StepKind is the field step of a request in the ABI.
type StepKind string

// The kinds of steps.
const (
	StepEndpoint StepKind = ""
	StepCall     StepKind = "call"
	StepSleep    StepKind = "sleep"
	StepSignal   StepKind = "signal"
)

// The requests of an Execution that are not steps.
const (
	requestWithdraw = "withdraw"
	requestContinue = "continue"
	requestPublish  = "publish"
	requestProgress = "progress"
)

// IsWait reports whether the step is a sleep or awaits a signal, and therefore has no effect outside its address.
func (k StepKind) IsWait() bool { return k == StepSleep || k == StepSignal }

func (k StepKind) isStep() bool { return k == StepEndpoint || k == StepCall || k.IsWait() }

func (k StepKind) unknown() error { return fmt.Errorf("unknown step %q: upgrade Weir", k) }

// Request is a step as a handler issues it.
type Request struct {
	endpoint.Request
	Kind     StepKind `json:"step,omitempty"`
	Type     string   `json:"type,omitempty"` // of the callee
	ID       string   `json:"id,omitempty"`
	Typename string   `json:"typename,omitempty"` // of the call's message or of the signal
	Ms       *int64   `json:"ms,omitempty"`       // the duration of a sleep, or a timeout
	Until    *int64   `json:"until,omitempty"`    // the end of a sleep without Ms
	// Invalid is why the handler cannot read the signal of an earlier step, and therefore awaits another. Index identifies
	// that step: by its index in the ABI, and by its number in a Turn.
	Invalid string `json:"invalid,omitempty"`
	Index   int    `json:"index,omitempty"`
}

// maxWait is the longest sleep or timeout.
const maxWait = 10 * 366 * 24 * time.Hour

// Callee returns the address of a call.
func (r *Request) Callee() functions.Address { return functions.Address{Type: r.Type, ID: r.ID} }

func (r *Request) String() string {
	switch r.Kind {
	case StepCall:
		return "call to " + r.Callee().String()
	case StepSleep:
		if r.Ms == nil {
			return "sleep until " + time.UnixMicro(*r.Until).UTC().Format(time.RFC3339)
		}
		return "sleep for " + r.Duration().String()
	case StepSignal:
		return "signal " + r.Typename
	case StepEndpoint:
	}
	return r.Request.String()
}

// Duration returns the length of a sleep or a timeout. Ms must be set.
func (r *Request) Duration() time.Duration {
	return time.Duration(max(*r.Ms, 0)) * time.Millisecond
}

// Due returns when a step that starts now ends or times out, or 0.
func (r *Request) Due(now int64) int64 {
	switch {
	case r.Ms != nil:
		return now + r.Duration().Microseconds()
	case r.Until != nil:
		return min(max(now, *r.Until), maxDue)
	}
	return 0
}

// maxDue is in the year 2200, so that the time until it fits a time.Duration.
const maxDue = 7_258_118_400_000_000

// DecodeRequest parses and validates a step in the ABI's encoding.
func DecodeRequest(encoded []byte) (*Request, error) {
	r := &Request{}
	body, err := DecodeMessage(encoded, r)
	r.Body = bytes.Clone(body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("invalid request: %w", err)
	case r.Kind == StepSleep && r.Ms == nil && r.Until == nil:
		return nil, errors.New("a sleep operation requires a duration")
	case r.Ms != nil && *r.Ms > maxWait.Milliseconds():
		return nil, fmt.Errorf("the sleep or timeout duration (%d ms) exceeds the limit of ten years", *r.Ms)
	}
	return r, nil
}

// digest identifies a step across calls and versions of the code.
func (r *Request) digest() []byte {
	identity := *r
	identity.Invalid, identity.Index = "", 0
	digest := sha256.Sum256(EncodeMessage(&identity, r.Body))
	return digest[:16]
}

func newStep(r *Request, digest []byte) *Step {
	return &Step{Digest: digest, Summary: fmt.Sprintf("%.*s", maxSummaryBytes, r), Kind: r.Kind, Number: Unnumbered}
}
