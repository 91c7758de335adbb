package snapshot

import (
	"bytes"
	"cmp"
	"container/list"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/platform/store/state"
)

// Cache keeps directories and pages of segments in memory, and evicts them with the clock algorithm. It is safe for
// concurrent use.
type Cache struct {
	limit int

	mu    sync.Mutex // guards the fields below, and segmentIndex.cached
	queue list.List  // of *cacheItem
	bytes int
}

// NewCache returns a cache of at most limit bytes.
func NewCache(limit int) *Cache { return &Cache{limit: limit} }

type cacheKind int32

const (
	cachedDirectory cacheKind = iota
	cachedPage
	cachedFence // only the first restart point of a page
)

type cacheKey struct {
	kind        cacheKind
	block, page int32
}

// cacheItem is immutable, except for used.
type cacheItem struct {
	used atomic.Bool
	directory
	raw      []byte
	restarts []restart

	key     cacheKey
	index   *segmentIndex
	element *list.Element
}

// restart lets a search continue after an entry in the middle of a page.
type restart struct {
	Position
	end int
}

const (
	restartInterval = 24 // entries
	// The approximate sizes of an item and a restart point, without the bytes that they refer to.
	itemBytes    = 256
	restartBytes = 160
)

func (i *cacheItem) size() int {
	n := itemBytes + len(i.pages) + len(i.filter) + cap(i.raw) + cap(i.restarts)*restartBytes
	for r := range i.restarts {
		n += len(i.restarts[r].Key) + len(i.restarts[r].Sub)
	}
	return n
}

// touch records a use. The item can be nil.
func (i *cacheItem) touch() *cacheItem {
	if i != nil && !i.used.Load() {
		i.used.Store(true)
	}
	return i
}

// indexPage returns the item of a raw page or of its fence.
func indexPage(kind cacheKind, raw []byte, states []string) (*cacheItem, error) {
	item := &cacheItem{}
	var in blockEntries
	in.reset(raw, states)
	for n := 0; in.next(); n++ {
		if n%restartInterval == 0 {
			r := restart{end: len(raw) - len(in.d.b)}
			r.Set(&in.entry)
			item.restarts = append(item.restarts, r)
		}
		if kind == cachedFence {
			return item, nil
		}
	}
	if len(item.restarts) == 0 {
		return nil, cmp.Or(in.d.err, errShort)
	}
	item.raw = bytes.Clone(raw)
	return item, in.d.err
}

// restartBefore moves from the start of a cached page to the last restart point that precedes a position.
func (r *blockEntries) restartBefore(page *cacheItem, at *state.Entry) {
	i := sort.Search(len(page.restarts), func(i int) bool { return Compare(&page.restarts[i].Entry, at) >= 0 })
	if i > 0 {
		from := &page.restarts[i-1]
		r.d.b, r.entry, r.fresh = page.raw[from.end:], from.Entry, false
		r.key, r.sub = append(r.key[:0], from.Key...), append(r.sub[:0], from.Sub...)
	}
}

func (c *Cache) get(x *segmentIndex, key cacheKey) *cacheItem {
	c.mu.Lock()
	defer c.mu.Unlock()
	return x.cached[key].touch()
}

func (c *Cache) put(x *segmentIndex, key cacheKey, item *cacheItem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := item.size()
	if x.cached[key] != nil || size > c.limit/2 {
		return
	}
	for chances := c.queue.Len(); c.bytes+size > c.limit; chances-- {
		if oldest := c.queue.Front().Value.(*cacheItem); oldest.used.Swap(false) && chances > 0 {
			c.queue.MoveToBack(oldest.element)
		} else {
			c.remove(oldest)
		}
	}
	if x.cached == nil {
		x.cached = map[cacheKey]*cacheItem{}
	}
	item.key, item.index, item.element = key, x, c.queue.PushBack(item)
	x.cached[key], c.bytes = item, c.bytes+size
	if key.kind == cachedDirectory {
		x.directories[key.block].Store(item)
	}
}

// evict removes all items of a segment.
func (c *Cache) evict(x *segmentIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, item := range x.cached {
		c.remove(item)
	}
}

func (c *Cache) remove(item *cacheItem) {
	c.queue.Remove(item.element)
	c.bytes -= item.size()
	delete(item.index.cached, item.key)
	if item.key.kind == cachedDirectory {
		item.index.directories[item.key.block].Store(nil)
	}
}
