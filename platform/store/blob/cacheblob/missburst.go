package cacheblob

import (
	"context"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	// A burst consists of more than minBurstMisses misses that are less than burstGap apart.
	minBurstMisses = 32
	burstGap       = 2 * time.Second
	// A burst has priority for maxBurstPriority. A longer one is a steady load, which gains more from filling the cache.
	maxBurstPriority = 10 * time.Second
	// priorityAfterMiss covers a request and the work until the next one.
	priorityAfterMiss = 500 * time.Millisecond
)

// missBurst tracks the misses of random reads. A pipeline waits for them after a restore, so a burst has priority over
// downloads that only fill the cache.
type missBurst struct {
	mu          sync.Mutex
	first, last time.Time
	misses      int
}

func (b *missBurst) add() {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if now.Sub(b.last) >= burstGap {
		b.first, b.misses = now, 0
	}
	b.last = now
	b.misses++
}

// priority returns how much longer the burst has priority without further misses, or 0.
func (b *missBurst) priority() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.misses <= minBurstMisses {
		return 0
	}
	return max(0, min(priorityAfterMiss-time.Since(b.last), maxBurstPriority-time.Since(b.first)))
}

// yield waits until no burst has priority.
func (b *missBurst) yield(ctx context.Context) error {
	for wait := b.priority(); wait > 0; wait = b.priority() {
		if !backoff.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
	return nil
}
