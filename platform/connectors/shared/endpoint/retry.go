package endpoint

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

// RetryPolicy is the retry loop of all HTTP calls from functions: requests to endpoints and models, invocations of remote
// functions, and the requests of stateful functions. Each caller decides which failures to retry.
type RetryPolicy struct {
	// The delay starts at FirstBackoff and doubles up to MaxBackoff. It has no jitter, so that simulations replay exactly.
	FirstBackoff, MaxBackoff time.Duration
	// Attempts limits the number of attempts. Zero means no limit.
	Attempts int
	// Timeout is the latest start of an attempt, measured from the first. The loop stops as soon as the next delay
	// would exceed it. Zero means no limit.
	Timeout time.Duration
	// OnRetry, if set, is called before each delay.
	OnRetry func()
}

// Attempt identifies one attempt of a call.
type Attempt struct {
	Number  int       // from 1
	Started time.Time // when the first attempt started
}

// Verdict is the caller's evaluation of an attempt. The zero value ends the loop.
type Verdict struct {
	Retry      bool
	RetryAfter time.Duration // the minimum of the next delay
	MinBackoff time.Duration // raises the backoff, which then doubles from there
}

// Run calls attempt until its verdict or the policy ends the loop, and returns the number of attempts. The error is that
// of attempt, or that of ctx if it is done during a delay.
func (p RetryPolicy) Run(ctx context.Context, attempt func(Attempt) (Verdict, error)) (attempts int, err error) {
	next := p.FirstBackoff
	for a := (Attempt{Number: 1, Started: time.Now()}); ; a.Number++ {
		v, err := attempt(a)
		next = max(next, v.MinBackoff)
		delay := max(next, v.RetryAfter)
		if err != nil || !v.Retry || p.Attempts > 0 && a.Number >= p.Attempts || p.Timeout > 0 && time.Since(a.Started)+delay > p.Timeout {
			return a.Number, err
		}
		if p.OnRetry != nil {
			p.OnRetry()
		}
		if !backoff.Sleep(ctx, delay) {
			return a.Number, ctx.Err()
		}
		next = min(2*next, p.MaxBackoff)
	}
}

// Retryable reports whether a status is retried.
func Retryable(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= 500 && status != http.StatusNotImplemented
}

// AfterAttempts adds the number of attempts to the reason for a failure, unless there was only one.
func AfterAttempts(reason string, attempts int) string {
	if attempts > 1 {
		return fmt.Sprintf("%s (after %d attempts)", reason, attempts)
	}
	return reason
}
