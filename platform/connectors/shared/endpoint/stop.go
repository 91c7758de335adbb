package endpoint

import (
	"context"
	"errors"
	"sync/atomic"
)

// ErrStopped means that a request was stopped before it had a final response.
var ErrStopped = errors.New("the request was stopped")

// Stop ends the attempts of one request. Unlike the request's context, it lets an attempt that has started finish.
type Stop struct {
	stopped   context.Context //nolint:containedctx // only a signal
	cancel    context.CancelFunc
	attempts  atomic.Int64
	lastError atomic.Value // string
}

// NewStop returns a Stop for one call of DoUntil.
func NewStop() *Stop {
	s := &Stop{}
	s.stopped, s.cancel = context.WithCancel(context.Background())
	return s
}

// Stop prevents further attempts. s can be nil.
func (s *Stop) Stop() {
	if s != nil {
		s.cancel()
	}
}

// Attempted reports whether any attempt has started. s can be nil.
func (s *Stop) Attempted() bool { return s != nil && s.attempts.Load() > 0 }

// Attempts returns the number of attempts that have started, and the latest error of any of them.
func (s *Stop) Attempts() (n int, lastError string) {
	lastError, _ = s.lastError.Load().(string)
	return int(s.attempts.Load()), lastError
}

func (s *Stop) recordError(reason string) {
	if s != nil {
		s.lastError.Store(reason)
	}
}

// waiting returns the context for the waits between attempts, whose cause can be ErrStopped.
func (s *Stop) waiting(ctx context.Context) (_ context.Context, release func()) {
	if s == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	detach := context.AfterFunc(s.stopped, func() { cancel(ErrStopped) })
	return ctx, func() {
		detach()
		cancel(nil)
	}
}

// begin reports whether an attempt can start.
func (s *Stop) begin() bool {
	if s == nil {
		return true
	}
	if s.stopped.Err() != nil {
		return false
	}
	s.attempts.Add(1)
	return true
}
