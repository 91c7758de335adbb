package workflow

import "strings"

// A handler with at least cacheFromSteps steps stays decoded until the next barrier. Otherwise, each of its n concurrent
// steps would decode and encode all n.
const (
	cacheFromSteps = 16
	maxCachedSteps = 200_000
)

// handlerCache is a write-back cache of the handlers' records. Statuses, timers and responses are always in keyed state.
type handlerCache struct {
	handlers map[string]*handler
	steps    int // of all handlers that were added since the last barrier
}

func (c *handlerCache) add(id string, h *handler) {
	if n := len(h.Journal.Steps); n >= cacheFromSteps && c.steps+n <= maxCachedSteps {
		c.handlers[strings.Clone(id)], c.steps, h.cached = h, c.steps+n, true
	}
}

// flush stores the cached handlers that have changed, and empties the cache.
func (w *Engine) flush() error {
	for id, h := range w.cache.handlers {
		if h.cached = false; h.dirty {
			if err := w.addressOf(id).storeHandler(h); err != nil {
				return err
			}
		}
	}
	clear(w.cache.handlers)
	w.cache.steps = 0
	return nil
}
