package weir

import (
	"slices"
	"time"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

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
	return s.Start(ctx, timeout).Wait()
}

// PendingSignal is a signal wait that has been started. It is valid until the handler returns.
type PendingSignal[T any] struct {
	step      stepHandle
	ctx       *Context
	t         *Type[T]
	head      stepHead
	deadline  int64 // if head.Ms is set
	withdrawn bool
	value     T
}

// Start is Wait without waiting. The step consumes the next signal, unless it loses a race before that signal arrives.
func (s *Signal[T]) Start(ctx *Context, timeout time.Duration) *PendingSignal[T] {
	check(ctx, s.fn)
	head := stepHead{Step: "signal", Typename: s.t.name, Ms: millis(timeout)}
	p := &PendingSignal[T]{step: startStep(ctx, head, nil), ctx: ctx, t: s.t, head: head, deadline: ctx.call.Clock + timeout.Microseconds()}
	if p.step.err == nil {
		p.step.future.Accept = p.accept
	}
	return p
}

// Wait returns the signal. The error is ErrSuspended or a *StepError.
func (p *PendingSignal[T]) Wait() (T, error) {
	_, err := await(p)
	return p.value, err
}

// accept decodes a signal on arrival, so that an invalid one cannot win a race.
func (p *PendingSignal[T]) accept(r *guest.Response) bool {
	if r.Code != "" {
		return true
	}
	value, err := p.t.decode(r.Body)
	if err == nil {
		p.value = value
		return true
	}
	head := p.head
	head.Invalid, head.Index = err.Error(), &r.Index
	p.ctx.scheduler.Start(p.step.future, encodeRequest(head, nil))
	return false
}

func (p *PendingSignal[T]) activate() (*guest.Future, error) {
	if p == nil {
		return nil, errNotStarted
	}
	if p.withdrawn && !p.ctx.call.Suspended {
		if p.withdrawn = false; p.head.Ms != nil {
			p.head.Ms = new(max(p.deadline-p.ctx.call.Clock+999, 0) / 1000)
		}
		p.ctx.scheduler.Start(p.step.future, encodeRequest(p.head, nil))
	}
	return p.step.activate()
}

func (p *PendingSignal[T]) lose() {
	p.withdrawn = p.withdrawn || p.ctx.scheduler.Withdraw(p.step.future)
}
