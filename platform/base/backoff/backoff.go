// Package backoff spaces out the attempts of a retry loop with exponentially growing delays.
//
//	retry := backoff.Policy{Initial: 100 * time.Millisecond, Max: 5 * time.Second, Timeout: time.Minute}.Start()
//	for {
//		err := attempt()
//		if err == nil || !retry.Wait(ctx) {
//			return err
//		}
//	}
//
// Delays have no jitter, so that tests and simulations in virtual time replay exactly.
package backoff

import (
	"context"
	"time"
)

// Policy describes the delays of a retry loop.
type Policy struct {
	Initial time.Duration // the first delay; each later delay is twice the previous one
	Max     time.Duration // the longest delay
	Timeout time.Duration // no retry is scheduled once this much time has passed since Start; zero means no limit
}

// Start begins a retry loop.
func (p Policy) Start() Backoff { return Backoff{policy: p, delay: p.Initial, started: time.Now()} }

// Backoff is the state of one retry loop. It is not safe for concurrent use.
type Backoff struct {
	policy  Policy
	delay   time.Duration
	started time.Time
}

// Next returns the delay before the next attempt and doubles the following delay.
func (b *Backoff) Next() time.Duration {
	delay := b.delay
	b.delay = min(2*delay, b.policy.Max)
	return delay
}

// Expired reports whether the policy's timeout has passed.
func (b *Backoff) Expired() bool {
	return b.policy.Timeout > 0 && time.Since(b.started) >= b.policy.Timeout
}

// Wait sleeps until the next attempt is due. It returns false if the timeout has passed or ctx is done.
func (b *Backoff) Wait(ctx context.Context) bool {
	return !b.Expired() && Sleep(ctx, b.Next())
}

// Reset restarts the delays and the timeout, typically after a successful attempt.
func (b *Backoff) Reset() { *b = b.policy.Start() }

// Sleep waits for d. It returns false if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
