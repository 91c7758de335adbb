// Package outage describes and retries the failed connections of database and broker connectors.
package outage

import (
	"context"
	"log/slog"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// The retry timeout and backoff.
const (
	// Timeout is how long an outage is retried before the job restarts and its status reports the cause.
	Timeout      = time.Minute
	firstBackoff = 50 * time.Millisecond
	MaxBackoff   = 2 * time.Second
)

// policy schedules retries so that the last one starts within Timeout.
var policy = backoff.Policy{Initial: firstBackoff, Max: MaxBackoff, Timeout: Timeout - MaxBackoff}

// Retry calls try until it succeeds, fails permanently, or has failed for Timeout. Interactive callers
// (connector.Caller.Once) get a single attempt.
func Retry(ctx context.Context, log *slog.Logger, what string, try func() error) error {
	retry := policy.Start()
	for failed := false; ; failed = true {
		err := try()
		if err == nil && failed {
			connector.ReportRetry(ctx, "")
		}
		if err == nil || ctx.Err() != nil || !retriable(ctx, err) || retry.Expired() {
			return err
		}
		wait := retry.Next()
		connector.ReportRetry(ctx, err.Error())
		log.Warn("database operation failed; retrying", "to", what, "in", wait, "error", err)
		if !backoff.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
}

func retriable(ctx context.Context, err error) bool {
	return connector.ClassOf(err) == connector.Transient && !connector.CallerOf(ctx).Once && !requiresRestart(err)
}

// ReadRetry tracks the consecutive failures of a reader.
type ReadRetry struct {
	failing bool
	retry   backoff.Backoff
	told    context.Context // the context to which the failure was reported
}

// Over records a success.
func (t *ReadRetry) Over() {
	if t.told != nil {
		connector.ReportRetry(t.told, "")
	}
	*t = ReadRetry{}
}

// Wait backs off after a failure. It returns an error if the reader should give up.
func (t *ReadRetry) Wait(ctx context.Context, log *slog.Logger, what string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !t.failing {
		t.failing, t.retry = true, policy.Start()
		log.Warn("failed to read from the database", "of", what, "error", err)
	}
	if !retriable(ctx, err) || t.retry.Expired() {
		return err
	}
	t.told = ctx
	connector.ReportRetry(ctx, err.Error())
	if !backoff.Sleep(ctx, t.retry.Next()) {
		return ctx.Err()
	}
	return nil
}
