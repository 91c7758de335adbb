package operator

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/base/memory"
)

// Ending returns a channel that is closed when the task stops. A waiting operator then returns context.Canceled.
func (c *Context) Ending() <-chan struct{} {
	if c.Lifetime == nil {
		return nil
	}
	return c.Lifetime.Done()
}

// Life returns a context for an operator's external calls. It is canceled when the task stops, even
// while the operator is blocked in such a call. It carries the operator's memory account.
// The caller must call end in Close.
func (c *Context) Life(parent context.Context) (life context.Context, end func()) {
	life, cancel := context.WithCancel(memory.NewContext(parent, c.Memory))
	if c.Lifetime == nil {
		return life, cancel
	}
	detach := context.AfterFunc(c.Lifetime, cancel)
	return life, func() {
		detach()
		cancel()
	}
}

// UnlessCanceled returns a cancellation error if the context is done, and err otherwise. Many libraries
// report cancellation with their own errors.
func UnlessCanceled(life context.Context, err error) error {
	if err == nil || life.Err() == nil {
		return err
	}
	return fmt.Errorf("%w: %w", context.Canceled, err)
}
