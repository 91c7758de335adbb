package weir

import (
	"errors"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// Step is a call, request, sleep, signal wait or branch that a workflow has started.
type Step interface {
	// activate prepares the step for a wait.
	activate() (*guest.Future, error)
	// lose records that the step has lost a race.
	lose()
}

// Race returns the index of the step that completed first, with or without an error. That step's Wait returns its outcome.
// The error is ErrSuspended, reports misuse, or is that of a winner that was canceled.
//
// The other steps keep running, and you can await or race them again. A pending signal wait is withdrawn instead, so that it
// consumes no signal. If you await it again, it restarts with the rest of its timeout. If the workflow is canceled, Race waits
// for all steps, so that branches can compensate.
func Race(steps ...Step) (int, error) {
	if len(steps) == 0 {
		return -1, errors.New("weir.Race requires at least one step")
	}
	futures := make([]*guest.Future, len(steps))
	for i, step := range steps {
		if step == nil {
			return -1, errNotStarted
		}
		var err error
		if futures[i], err = step.activate(); err != nil {
			return -1, err
		}
	}
	scheduler := futures[0].Scheduler
	wasCanceled := scheduler.Canceled
	winner := scheduler.Await(futures...)
	for _, f := range futures {
		if scheduler.Canceled != wasCanceled && scheduler.Await(f) < 0 {
			winner = -1
		}
	}
	if winner < 0 {
		return -1, ErrSuspended
	}
	for i, step := range steps {
		if futures[i] != futures[winner] {
			step.lose()
		}
	}
	return winner, cancellationOf(steps[winner])
}

// cancellationOf keeps a canceled sleep from looking like an expired deadline.
func cancellationOf(completed Step) error {
	_, err := await(completed)
	if b, ok := completed.(Branch); ok && errors.Is(b.branch.Err, ErrCanceled) {
		return b.Wait()
	}
	if errors.Is(err, ErrCanceled) {
		return err
	}
	return nil
}

// Branch is a concurrent part of a workflow's handler. It is valid until the handler returns.
type Branch struct {
	stepHandle
	branch *guest.Branch
}

// Go starts a branch and runs it until it first waits. Use it instead of a go statement. Branches take turns in a
// deterministic order, and switch only when they await a step. They can share variables without locks, and must not block
// on channels or mutexes.
//
// When the handler returns nil or ErrCanceled, its branches finish first, and an error that no Wait has returned fails the
// handler. A branch that has lost a race is stopped instead, together with the branches that it has started. A stopped
// branch runs only its deferred functions, which cannot start steps or send messages.
func Go(ctx *Context, run func() error) Branch {
	if err := ctx.checkWorkflow("start a branch"); err != nil {
		return Branch{stepHandle: stepHandle{err: err}}
	}
	b := ctx.scheduler.Go(run)
	return Branch{stepHandle{future: &b.Future}, b}
}

// Wait returns the error of the branch's function, or ErrSuspended.
func (b Branch) Wait() error {
	if _, err := await(b); err != nil {
		return err
	}
	b.branch.Read = true
	return b.branch.Err
}

func (b Branch) lose() { b.branch.Lost = true }
