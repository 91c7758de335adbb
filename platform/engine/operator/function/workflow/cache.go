package workflow

import (
	"container/list"
	"strings"
)

// The handlers that stay decoded take about maxCacheBytes, apart from resident ones.
const (
	maxCacheBytes      = 32 << 20
	cachedHandlerBytes = 2 << 10
	cachedStepBytes    = 400
)

// handlerCache is a write-back cache of journals. Statuses, timers and responses are always in keyed state.
type handlerCache struct {
	handlers map[string]*handler
	dirty    map[string]*handler
	recent   list.List // of *handler; the least recently used comes first
	bytes    int
}

// use adds a handler, or updates its position and weight.
func (c *handlerCache) use(id string, h *handler) {
	if h.element == nil {
		h.id, h.element = strings.Clone(id), c.recent.PushBack(h)
		c.handlers[h.id] = h
	}
	c.recent.MoveToBack(h.element)
	j := h.Journal
	weight := cachedHandlerBytes + cachedStepBytes*len(j.Steps) + 8*len(j.Sent) + j.Pinned + len(h.Code.Config)
	c.bytes, h.weight = c.bytes+weight-h.weight, weight
}

func (c *handlerCache) remove(h *handler) {
	if h.element != nil {
		c.recent.Remove(h.element)
		delete(c.handlers, h.id)
		delete(c.dirty, h.id)
		c.bytes, h.weight, h.element = c.bytes-h.weight, 0, nil
	}
}

// flush stores the journals that have changed.
func (w *Engine) flush() error {
	for id, h := range w.cache.dirty {
		if err := w.addressOf(id).storeJournal(h); err != nil {
			return err
		}
	}
	clear(w.cache.dirty)
	return nil
}

// shrink evicts handlers until the cache is within its limit. It invalidates all addresses.
func (w *Engine) shrink() error {
	c := &w.cache
	for c.bytes > maxCacheBytes {
		h, _ := c.recent.Front().Value.(*handler)
		if w.guest.Resident(h.Journal) { // its instance accounts for it until its next use
			c.bytes, h.weight = c.bytes-h.weight, 0
			c.recent.MoveToBack(h.element)
			continue
		}
		if c.dirty[h.id] != nil {
			if err := w.addressOf(h.id).storeJournal(h); err != nil {
				return err
			}
		}
		c.remove(h)
	}
	return nil
}
