package streamsync

import (
	"sync"
	"time"
)

// exposure tracks the longest time for which written data was recently unsynced.
type exposure struct {
	mu      sync.Mutex // guards what follows
	since   time.Time  // the start of the current minute
	longest time.Duration
	before  time.Duration // the maximum of the previous minute
}

func (e *exposure) note(now time.Time, took time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now.Sub(e.since) > time.Minute {
		e.since, e.before, e.longest = now, e.longest, 0
	}
	e.longest = max(e.longest, took)
}

func (e *exposure) worst() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return max(e.longest, e.before)
}

// Unsynced returns the longest time within the last two minutes for which a write was not durable.
func (s *Syncer) Unsynced() time.Duration { return s.exposed.worst() }
