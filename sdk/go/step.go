package weir

import (
	"encoding/json"
	"errors"
	"math"
	"time"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// NoTimeout is the timeout of a step that can wait indefinitely.
const NoTimeout time.Duration = math.MaxInt64

// Errors of a workflow's steps. Test for them with errors.Is.
var (
	ErrTimeout  = errors.New("timed out")
	ErrCanceled = errors.New("the workflow was canceled")
)

// Effect is what is known about a canceled call or request.
type Effect string

// The effects of canceled steps.
const (
	EffectNotSent   Effect = "not_sent"
	EffectCompleted Effect = "completed"
	EffectUnknown   Effect = "unknown"
)

// StepError reports a step that was canceled, a call or signal that timed out, or a call that was rejected.
type StepError struct {
	Message  string
	Effect   Effect    // of a canceled call or request
	Response *Response // of a canceled request that has completed
	cause    error
}

func (e *StepError) Error() string { return e.Message }

// Unwrap returns ErrTimeout, ErrCanceled or nil.
func (e *StepError) Unwrap() error { return e.cause }

// stepHead is the head of a workflow's request.
type stepHead struct {
	Step     string `json:"step"`
	Type     string `json:"type,omitempty"`
	ID       string `json:"id,omitempty"`
	Typename string `json:"typename,omitempty"`
	Ms       *int64 `json:"ms,omitempty"`
	Until    *int64 `json:"until,omitempty"`
	Invalid  string `json:"invalid,omitempty"`
	Index    *int   `json:"index,omitempty"`
}

func millis(timeout time.Duration) *int64 {
	if timeout == NoTimeout {
		return nil
	}
	return new(timeout.Milliseconds())
}

func encodeRequest(head any, body []byte) []byte {
	line, err := json.Marshal(head)
	if err != nil {
		panic(err) // a head contains only strings and integers
	}
	return append(append(line, '\n'), body...)
}

// checkWorkflow returns the reason why the handler cannot use a feature of workflows, or nil.
func (ctx *Context) checkWorkflow(action string) error {
	switch {
	case ctx.call.Suspended: // error handling and deferred functions must not mistake the suspension for a failure
		return ErrSuspended
	case ctx.scheduler == nil:
		return errors.New("function " + ctx.call.Fn.Name + " cannot " + action + ", because it is not declared with weir.Workflow")
	}
	return nil
}

// stepHandle is the common part of all implementations of Step.
type stepHandle struct {
	future *guest.Future
	err    error // why the step could not start
}

func startStep(ctx *Context, head any, body []byte) stepHandle {
	if err := ctx.checkWorkflow("await"); err != nil {
		return stepHandle{err: err}
	}
	f := &guest.Future{}
	ctx.scheduler.Start(f, encodeRequest(head, body))
	return stepHandle{future: f}
}

var errNotStarted = errors.New("cannot await a step that was not started by a workflow")

func (h stepHandle) activate() (*guest.Future, error) {
	if h.future == nil && h.err == nil {
		return nil, errNotStarted
	}
	return h.future, h.err
}

func (stepHandle) lose() {}

// await waits for a step and returns its response, which is nil for a branch.
func await(step Step) (*guest.Response, error) {
	f, err := step.activate()
	if err != nil {
		return nil, err
	}
	if f.Scheduler.Await(f) < 0 {
		return nil, ErrSuspended
	}
	r := f.Response
	if r == nil || r.Code == "" {
		return r, nil
	}
	failed := &StepError{Message: r.Error, Effect: Effect(r.Effect), cause: map[string]error{"timeout": ErrTimeout, "canceled": ErrCanceled}[r.Code]}
	if failed.Effect == EffectCompleted {
		failed.Response = &Response{r.Status, r.Headers, r.Body}
	}
	return nil, failed
}
