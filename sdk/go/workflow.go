package weir

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// Workflow declares a stateful function whose handlers can await calls, signals, sleeps and endpoints, even for days.
//
//	var (
//		order    = weir.Workflow("shop/order")
//		approval = weir.SignalOf(order, weir.AsNamedText("shop/approval"))
//	)
//
//	func init() {
//		weir.On(order, asOrder, func(ctx *weir.Context, o *Order) error {
//			_, err := approval.Wait(ctx, 72*time.Hour)
//			if errors.Is(err, weir.ErrTimeout) {
//				weir.Send(ctx, payments, asRefund, Refund{o.ID})
//				return nil
//			}
//			return err
//		})
//	}
//
// A step that has not completed returns ErrSuspended, which the handler must return. Weir runs the handler again from its
// start when the step completes, so the handler must be deterministic. Each message is sent once, when the handler is next
// suspended or returns. State changes apply when it returns.
func Workflow(typ string, opts ...FunctionOption) *Function {
	f := Stateful(typ, opts...)
	f.fn.Workflow = &guest.Workflow{}
	return f
}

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

func (f *Function) mustBeWorkflow(what string) bool {
	if f.fn.Workflow == nil {
		f.fn.Fail(errors.New(what + " requires a function declared with weir.Workflow"))
	}
	return f.fn.Workflow != nil
}

// OnReadOnly is like On, but the handler also runs while another handler of the address is suspended. It can send messages
// but cannot await, and its state changes are discarded.
func OnReadOnly[T any](f *Function, t *Type[T], handle func(ctx *Context, value *T) error) {
	if f.mustBeWorkflow("weir.OnReadOnly") {
		f.fn.Workflow.ReadOnly = append(f.fn.Workflow.ReadOnly, t.name)
		On(f, t, handle)
	}
}

// Signal is a message type that has no handler of its own. Its messages are buffered until a handler awaits them.
type Signal[T any] struct {
	fn *guest.Function
	t  *Type[T]
}

// SignalOf declares that the messages of a type are signals to a workflow.
func SignalOf[T any](f *Function, t *Type[T]) *Signal[T] {
	if f.mustBeWorkflow("weir.SignalOf") && !slices.Contains(f.fn.Workflow.Signals, t.name) {
		f.fn.Workflow.Signals = append(f.fn.Workflow.Signals, t.name)
	}
	return &Signal[T]{f.fn, t}
}

// Wait returns the address's next signal of this type. A signal that cannot be decoded becomes a dead letter. The error is
// ErrSuspended or a *StepError.
func (s *Signal[T]) Wait(ctx *Context, timeout time.Duration) (T, error) {
	check(ctx, s.fn)
	head := step{Step: "signal", Typename: s.t.name, Ms: millis(timeout)}
	for {
		var value T
		_, body, err := issue(ctx, head, nil).outcome()
		if err != nil {
			return value, err
		}
		if err = s.t.unmarshal(body, &value); err == nil {
			return value, nil
		}
		head.Invalid = "read a message of type " + s.t.name + ": " + err.Error()
	}
}

// Sleep waits for a duration. The error is ErrSuspended, or a *StepError if the workflow was canceled.
func Sleep(ctx *Context, d time.Duration) error {
	ms := d.Milliseconds()
	_, _, err := issue(ctx, step{Step: "sleep", Ms: &ms}, nil).outcome()
	return err
}

// Call sends a message to any stateful function and waits for its first reply. The error is ErrSuspended or a *StepError.
func Call[T, R any](ctx *Context, to Address, t *Type[T], value T, reply *Type[R], timeout time.Duration) (R, error) {
	return StartCall(ctx, to, t, value, reply, timeout).Wait()
}

// PendingCall is a call that has been started. It is valid until the handler returns.
type PendingCall[R any] struct {
	step  Pending
	reply *Type[R]
}

// StartCall is Call without waiting. Calls and requests that are started before the next Wait run concurrently.
func StartCall[T, R any](ctx *Context, to Address, t *Type[T], value T, reply *Type[R], timeout time.Duration) PendingCall[R] {
	if err := t.write(ctx, &value); err != nil {
		return PendingCall[R]{Pending{err: errors.New("write a message of type " + t.name + " to " + to.String() + ": " + err.Error())}, reply}
	}
	return PendingCall[R]{issue(ctx, step{Step: "call", Type: to.Type, ID: to.ID, Typename: t.name, Ms: millis(timeout)}, ctx.scratch), reply}
}

// Wait returns the reply. The error is ErrSuspended or a *StepError.
func (p PendingCall[R]) Wait() (value R, err error) {
	typename, body, err := p.step.outcome()
	if err != nil {
		return value, err
	}
	if typename != p.reply.name {
		return value, errors.New("received a reply of type " + typename + ", expected " + p.reply.name)
	}
	if err := p.reply.unmarshal(body, &value); err != nil {
		return value, errors.New("read a message of type " + typename + ": " + err.Error())
	}
	return value, nil
}

// step is the head of a workflow's request.
type step struct {
	Step     string `json:"step"`
	Type     string `json:"type,omitempty"`
	ID       string `json:"id,omitempty"`
	Typename string `json:"typename,omitempty"`
	Ms       *int64 `json:"ms,omitempty"`
	Invalid  string `json:"invalid,omitempty"`
}

func millis(timeout time.Duration) *int64 {
	if timeout == NoTimeout {
		return nil
	}
	ms := timeout.Milliseconds()
	return &ms
}

// outcome returns the result of a call, a sleep or a signal.
func (p Pending) outcome() (typename string, body []byte, err error) {
	head, body, err := p.response()
	return head.Typename, body, err
}
