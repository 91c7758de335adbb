package cdc

import (
	"context"

	"github.com/weirstream/weir/platform/base/panics"
)

// Task runs one function at a time next to the log reader. The zero value is idle.
type Task struct {
	cancel context.CancelFunc
	result chan error
}

// Start runs a function, which outlives ctx, and then calls wake.
func (t *Task) Start(ctx context.Context, wake func(), run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	result := make(chan error, 1)
	t.cancel, t.result = cancel, result
	go func() {
		result <- panics.Catch(func() error { return run(ctx) })
		wake()
	}()
}

// Idle reports whether the task can be started.
func (t *Task) Idle() bool { return t.result == nil }

// Done reports whether the function has returned.
func (t *Task) Done() bool { return len(t.result) > 0 }

// Wait returns the result of any running function, and cancels that function if ctx ends first.
func (t *Task) Wait(ctx context.Context) error {
	if !t.Idle() {
		defer context.AfterFunc(ctx, t.cancel)()
		t.result <- <-t.result
	}
	return t.Stop()
}

// Stop cancels any running function, and returns its result.
func (t *Task) Stop() error {
	if t.Idle() {
		return nil
	}
	t.cancel()
	err := <-t.result
	*t = Task{}
	return err
}
