package jetstream

import (
	"sync"
	"time"
)

// Limits of the time for which a stream's end is derived from acknowledgements.
const (
	// maxAckAge bounds the time in which messages of another client can go unnoticed. If they are also removed in that
	// time, together with all of a writer's own, its next transaction is in doubt.
	maxAckAge   = 2 * time.Second
	maxStateAge = 30 * time.Second
)

// endCache follows the end of a stream to which only this process publishes, which saves a request per transaction. Such
// a stream has advanced by exactly the number of messages that were acknowledged.
type endCache struct {
	key  questioned
	refs int // guarded by endCaches.mu

	mu           sync.Mutex
	state        state
	asked, acked time.Time
	count        uint64 // of the messages that were acknowledged since the response
	last         uint64 // the highest acknowledged sequence
	// confirmed means that the last response showed no messages of other clients either.
	confirmed bool
}

var endCaches = struct {
	mu  sync.Mutex
	all map[questioned]*endCache
}{all: map[questioned]*endCache{}}

func acquireEndCache(key questioned) *endCache {
	endCaches.mu.Lock()
	defer endCaches.mu.Unlock()
	if endCaches.all[key] == nil {
		endCaches.all[key] = &endCache{key: key}
	}
	endCaches.all[key].refs++
	return endCaches.all[key]
}

func (c *endCache) release() {
	endCaches.mu.Lock()
	defer endCaches.mu.Unlock()
	if c.refs--; c.refs == 0 {
		delete(endCaches.all, c.key)
	}
}

// observe records a response about the stream.
func (c *endCache) observe(s state) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.confirmed = c.count > 0 && s.last == c.state.last+c.count && s.incarnation == c.state.incarnation
	c.state, c.asked, c.count = s, time.Now(), 0
}

// published records the outcome of sending n messages, the last of which has the sequence.
func (c *endCache) published(n int, sequence uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last, sequence)
	c.count, c.acked, c.confirmed = c.count+uint64(n), time.Now(), c.confirmed && err == nil
}

// get returns false if the stream must be asked. Only the end and the configuration of the result are current.
func (c *endCache) get() (state, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.state
	s.last += c.count
	return s, c.confirmed && s.last == c.last && time.Since(c.acked) < maxAckAge && time.Since(c.asked) < maxStateAge
}
