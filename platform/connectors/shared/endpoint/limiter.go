package endpoint

import (
	"context"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	backlogRounds = 4 // outstanding requests per slot, so that requests in backoff leave no slot unused
	backlogTime   = 4 * time.Second
	minBacklog    = 16
)

// limiter bounds the number of concurrent attempts and spaces their starts evenly.
type limiter struct {
	slots    chan struct{}
	interval time.Duration // 0 means no rate limit

	mu   sync.Mutex
	next time.Time // the earliest start of the next attempt
}

func newLimiter(concurrency int, perSecond float64) *limiter {
	l := &limiter{slots: make(chan struct{}, concurrency)}
	if perSecond > 0 {
		l.interval = time.Duration(float64(time.Second) / perSecond)
	}
	return l
}

// acquire waits until an attempt may start. It returns false if ctx is done first.
func (l *limiter) acquire(ctx context.Context) bool {
	select {
	case l.slots <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	l.mu.Lock()
	wait := max(time.Until(l.next), 0)
	l.next = time.Now().Add(wait + l.interval)
	l.mu.Unlock()
	if wait > 0 && !backoff.Sleep(ctx, wait) {
		l.release()
		return false
	}
	return true
}

// pause delays all attempts that have not acquired a slot yet.
func (l *limiter) pause(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if until := time.Now().Add(d); until.After(l.next) {
		l.next = until
	}
}

func (l *limiter) release() { <-l.slots }

func (l *limiter) backlog() int {
	n := backlogRounds * cap(l.slots)
	if l.interval > 0 {
		n = min(n, int(backlogTime/l.interval))
	}
	return max(n, minBacklog)
}
