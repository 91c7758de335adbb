package sink

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
)

// topicConnector is the connector whose transactions go to NATS.
const topicConnector = "topic"

func (c *Config) writesTopics() bool {
	return c.Connector == topicConnector || c.Connector == topicConnector+"-mirror"
}

const (
	// throttleWindow is how long JetStream keeps a block in memory after an exactly-once writer has appended to it.
	throttleWindow = 10500 * time.Millisecond
	// minThrottledBytes is the size below which a transaction never waits, so that a backlog does not delay the output
	// of other pipelines.
	minThrottledBytes = 256 << 10
)

// Throttle bounds the bytes that the sinks of a process publish to its embedded NATS within throttleWindow. That bounds
// the memory of JetStream's block cache, which has no limit of its own. A nil Throttle admits everything.
type Throttle struct {
	limit int64

	mu     sync.Mutex  // guards the fields below
	recent []admission // oldest first
	total  int64       // of recent
}

type admission struct {
	at    time.Time
	bytes int64
}

// NewThrottle returns a throttle that admits limit bytes per window.
func NewThrottle(limit int64) *Throttle { return &Throttle{limit: limit} }

// Wait returns when a transaction can be published. One that exceeds the limit by itself waits for an empty window.
func (t *Throttle) Wait(ctx context.Context, bytes int64) error {
	if t == nil || bytes < minThrottledBytes {
		return nil
	}
	for {
		wait := t.admit(time.Now(), bytes)
		if wait == 0 {
			return nil
		}
		if !backoff.Sleep(ctx, wait) {
			return context.Cause(ctx)
		}
	}
}

// admit records a transaction and returns 0, or returns how long to wait before trying again.
func (t *Throttle) admit(now time.Time, bytes int64) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	expired := 0
	for ; expired < len(t.recent) && now.Sub(t.recent[expired].at) >= throttleWindow; expired++ {
		t.total -= t.recent[expired].bytes
	}
	t.recent = slices.Delete(t.recent, 0, expired)
	if len(t.recent) > 0 && t.total+bytes > t.limit {
		return throttleWindow - now.Sub(t.recent[0].at)
	}
	t.recent, t.total = append(t.recent, admission{now, bytes}), t.total+bytes
	return 0
}
