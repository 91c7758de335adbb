package tierblob

import (
	"container/list"
	"sync"
)

// maxCacheBytes limits the memory for log objects. Most are read within milliseconds by the process that wrote them.
const maxCacheBytes = 32 << 20

// cache is an LRU cache of whole objects. The zero value is empty.
type cache struct {
	mu      sync.Mutex // guards the fields below
	entries map[string]*list.Element
	recent  list.List // of entry, the most recently used first
	bytes   int
}

type entry struct {
	name string
	data []byte
}

func (e entry) size() int { return len(e.name) + cap(e.data) }

func (c *cache) get(name string) ([]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[name]
	if e == nil {
		return nil, false
	}
	c.recent.MoveToFront(e)
	return e.Value.(entry).data, true
}

func (c *cache) put(name string, data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[name]; old != nil {
		c.bytes -= c.recent.Remove(old).(entry).size()
	}
	if c.entries == nil {
		c.entries = map[string]*list.Element{}
	}
	e := entry{name, data}
	c.entries[name] = c.recent.PushFront(e)
	for c.bytes += e.size(); c.bytes > maxCacheBytes; {
		oldest := c.recent.Remove(c.recent.Back()).(entry)
		c.bytes -= oldest.size()
		delete(c.entries, oldest.name)
	}
}
