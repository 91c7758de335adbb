package endpoint

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryPolicySchedulesAttempts(t *testing.T) {
	const s = time.Second
	again := Verdict{Retry: true}
	for name, c := range map[string]struct {
		attempts int
		timeout  time.Duration
		first    Verdict // the later attempts are retried
		want     string  // the start of each attempt
	}{
		"a final verdict":             {attempts: 5, want: "[0s]"},
		"the backoff has a maximum":   {attempts: 6, first: again, want: "[0s 1s 3s 7s 12s 17s]"},
		"an attempt at the timeout":   {timeout: 7 * s, first: again, want: "[0s 1s 3s 7s]"},
		"no delay beyond the timeout": {timeout: 7*s - 1, first: again, want: "[0s 1s 3s]"},
		"Retry-After applies once":    {attempts: 3, first: Verdict{Retry: true, RetryAfter: 9 * s}, want: "[0s 9s 11s]"},
		"a raised backoff doubles":    {attempts: 3, first: Verdict{Retry: true, MinBackoff: 2 * s}, want: "[0s 2s 6s]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var starts []time.Duration
			retries, begin := 0, time.Now()
			policy := RetryPolicy{FirstBackoff: s, MaxBackoff: 5 * s, Attempts: c.attempts, Timeout: c.timeout, OnRetry: func() { retries++ }}
			n, err := policy.Run(t.Context(), func(a Attempt) (Verdict, error) {
				if starts = append(starts, time.Since(a.Started)); a.Number == 1 {
					return c.first, nil
				}
				return again, nil
			})
			if err != nil || fmt.Sprint(starts) != c.want || n != len(starts) || retries != n-1 || time.Since(begin) != starts[n-1] {
				t.Errorf("%s: %d attempts at %v with %d retries in %s, error %v; want %s", name, n, starts, retries, time.Since(begin), err, c.want)
			}
		})
	}
}

func TestRetryPolicyStopsWhenItsContextIsDone(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	policy := RetryPolicy{FirstBackoff: time.Hour, MaxBackoff: time.Hour, OnRetry: cancel}
	n, err := policy.Run(ctx, func(Attempt) (Verdict, error) { return Verdict{Retry: true}, nil })
	if n != 1 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d attempts, error %v", n, err)
	}
}
