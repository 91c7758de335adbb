package snapshot

import (
	"bytes"
	"cmp"
	"container/list"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/store/state"
)

// Cache keeps directories and pages of segments in memory, and evicts them with the clock algorithm. It is safe for
// concurrent use.
type Cache struct {
	mu                 sync.Mutex // guards the fields below, and segmentIndex.cached
	limit, lent        int        // the bytes that items can take, and those of HashFilters
	directories, pages list.List  // of *cacheItem
	bytes, pageBytes   int
	account            *memory.Account // see NewReservedCache
	reserved           int
}

// A directory serves many more keys than a page, so pages are evicted first, down to one part in minPageShare of the cache.
const minPageShare = 4

// NewCache returns a cache of at most limit bytes.
func NewCache(limit int) *Cache { return &Cache{limit: limit} }

type cacheKey struct{ block, page int32 }

const directoryPage = -1

// cacheItem is a directory with its fences, or a raw page with its restart points.
type cacheItem struct {
	used atomic.Bool
	directory
	fences   atomic.Pointer[fences]
	raw      []byte
	restarts []restart

	// These fields are guarded by Cache.mu.
	bytes   int
	key     cacheKey
	index   *segmentIndex
	element *list.Element // nil unless the item is cached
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

// indexPage returns the item of a raw page.
func indexPage(raw []byte, states []string) (*cacheItem, error) {
	item := &cacheItem{}
	var in blockEntries
	in.reset(raw, states)
	for n := 0; in.next(); n++ {
		if n%restartInterval == 0 {
			r := restart{end: len(raw) - len(in.d.b)}
			r.Set(&in.entry)
			item.restarts = append(item.restarts, r)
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
	c.shrink(c.limit - size)
	if x.cached == nil {
		x.cached = map[cacheKey]*cacheItem{}
	}
	item.key, item.index, item.element = key, x, c.queueOf(key).PushBack(item)
	x.cached[key], item.bytes, c.bytes = item, size, c.bytes+size
	if key.page == directoryPage {
		x.directories[key.block].Store(item)
		x.directoryReads.Add(1)
	} else {
		c.pageBytes += size
	}
	c.settle()
}

// grow accounts for memory that was added to an item.
func (c *Cache) grow(item *cacheItem, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if item.element != nil {
		item.bytes, c.bytes = item.bytes+bytes, c.bytes+bytes
		c.shrink(c.limit)
		c.settle()
	}
}

// shrink evicts items until their size is within a limit.
func (c *Cache) shrink(limit int) {
	for chances := c.directories.Len() + c.pages.Len(); c.bytes > limit; chances-- {
		queue := &c.pages
		if c.pageBytes <= c.limit/minPageShare && c.directories.Len() > 0 {
			queue = &c.directories
		}
		if oldest := queue.Front().Value.(*cacheItem); oldest.used.Swap(false) && chances > 0 {
			queue.MoveToBack(oldest.element)
		} else {
			c.remove(oldest)
		}
	}
}

func (c *Cache) queueOf(key cacheKey) *list.List {
	if key.page == directoryPage {
		return &c.directories
	}
	return &c.pages
}

// evict removes all items of a segment.
func (c *Cache) evict(x *segmentIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, item := range x.cached {
		c.remove(item)
	}
	c.settle()
}

func (c *Cache) remove(item *cacheItem) {
	c.queueOf(item.key).Remove(item.element)
	c.bytes, item.element = c.bytes-item.bytes, nil
	delete(item.index.cached, item.key)
	if item.key.page == directoryPage {
		item.index.directories[item.key.block].Store(nil)
	} else {
		c.pageBytes -= item.bytes
	}
}
