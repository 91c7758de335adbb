package weir

import (
	"errors"
	"time"

	"github.com/weirstream/weir/sdk/go/internal/abi"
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
// A step that has not completed can return ErrSuspended, which the handler must return. Weir runs the handler again from its
// start when the step completes, so the handler must be deterministic. Each message is sent once, when the handler is next
// suspended or returns. State changes apply when it returns.
func Workflow(typ string, opts ...FunctionOption) *Function {
	f := Stateful(typ, opts...)
	f.fn.Workflow = &guest.Workflow{}
	return f
}

// runWorkflow handles a message of a workflow.
func (s *stateful) runWorkflow(ctx *Context, m *received) error {
	ctx.scheduler = guest.NewScheduler(&ctx.call)
	defer ctx.scheduler.Close()
	err := s.receive(ctx, m)
	if err != nil && !errors.Is(err, ErrCanceled) { // the branches of a canceled handler may still be compensating
		return err
	}
	if unread := ctx.scheduler.Join(); unread != nil {
		return unread
	}
	return err
}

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

// Sleep waits for a duration. The error is ErrSuspended, or a *StepError if the workflow was canceled.
func Sleep(ctx *Context, d time.Duration) error { return StartSleep(ctx, d).Wait() }

// SleepUntil is like Sleep, but waits until a time, which can be in the past.
func SleepUntil(ctx *Context, t time.Time) error { return StartSleepUntil(ctx, t).Wait() }

// PendingSleep is a sleep that has been started. It is valid until the handler returns.
type PendingSleep struct{ stepHandle }

// StartSleep is Sleep without waiting.
func StartSleep(ctx *Context, d time.Duration) PendingSleep {
	return PendingSleep{startStep(ctx, stepHead{Step: "sleep", Ms: new(d.Milliseconds())}, nil)}
}

// StartSleepUntil is SleepUntil without waiting.
func StartSleepUntil(ctx *Context, t time.Time) PendingSleep {
	return PendingSleep{startStep(ctx, stepHead{Step: "sleep", Until: new(t.UnixMicro())}, nil)}
}

// Wait waits for the end of the sleep. The error is ErrSuspended, or a *StepError if the workflow was canceled.
func (p PendingSleep) Wait() error {
	_, err := await(p)
	return err
}

// Call sends a message to any stateful function and waits for its first reply. The error is ErrSuspended or a *StepError.
func Call[T, R any](ctx *Context, to Address, t *Type[T], value T, reply *Type[R], timeout time.Duration) (R, error) {
	return StartCall(ctx, to, t, value, reply, timeout).Wait()
}

// PendingCall is a call that has been started. It is valid until the handler returns.
type PendingCall[R any] struct {
	stepHandle
	reply *Type[R]
}

// StartCall is Call without waiting. Started steps run concurrently.
func StartCall[T, R any](ctx *Context, to Address, t *Type[T], value T, reply *Type[R], timeout time.Duration) PendingCall[R] {
	if err := t.write(ctx, &value); err != nil {
		return PendingCall[R]{stepHandle{err: errors.New("write a message of type " + t.name + " to " + to.String() + ": " + err.Error())}, reply}
	}
	return PendingCall[R]{startStep(ctx, stepHead{Step: "call", Type: to.Type, ID: to.ID, Typename: t.name, Ms: millis(timeout)}, ctx.scratch), reply}
}

// Wait returns the reply. The error is ErrSuspended or a *StepError.
func (p PendingCall[R]) Wait() (value R, err error) {
	r, err := await(p)
	if err != nil {
		return value, err
	}
	if r.Typename != p.reply.name {
		return value, errors.New("received a reply of type " + r.Typename + ", expected " + p.reply.name)
	}
	return p.reply.decode(r.Body)
}

// ContinueAsNew makes the address handle a message next, with the same caller and an empty journal. Return its result from
// the handler.
func ContinueAsNew[T any](ctx *Context, t *Type[T], value T) error {
	return issueValue(ctx, "continue", t, &value)
}

// Publish replaces the handler's progress, which read-only handlers get from Progress. The limit is 64 KiB.
func Publish[T any](ctx *Context, t *Type[T], value T) {
	if err := issueValue(ctx, "publish", t, &value); err != nil && !ctx.call.Suspended {
		ctx.call.Fault(abi.CodeUser, err)
	}
}

func issueValue[T any](ctx *Context, request string, t *Type[T], value *T) error {
	if err := ctx.checkWorkflow(request); err != nil {
		return err
	}
	if err := t.write(ctx, value); err != nil {
		return errors.New("write a value of type " + t.name + ": " + err.Error())
	}
	ctx.call.Issue(encodeRequest(stepHead{Step: request, Typename: t.name}, ctx.scratch))
	return nil
}

// Progress returns the value that the address's suspended handler last published, and reports whether there is one. Only a
// read-only handler can call it. A value of another type is an error.
func Progress[T any](ctx *Context, t *Type[T]) (value T, ok bool, err error) {
	if err := ctx.checkWorkflow("read progress"); err != nil {
		return value, false, err
	}
	r := ctx.call.Response(ctx.call.Issue(encodeRequest(stepHead{Step: "progress"}, nil)))
	if r == nil || r.Typename == "" {
		return value, false, nil
	}
	if r.Typename != t.name {
		return value, false, errors.New("the progress has the type " + r.Typename + ", expected " + t.name)
	}
	value, err = t.decode(r.Body)
	return value, err == nil, err
}
