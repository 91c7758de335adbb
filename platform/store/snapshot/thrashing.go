package snapshot

import "slices"

const (
	// maxUncachedSegments is the number of directories that a lookup may have to read before segments are merged for its sake.
	maxUncachedSegments = 3
	// mergedBytesPerRead is about how much can be merged in the time of reading one directory.
	mergedBytesPerRead = 4 << 10
)

// Thrashes reports whether lookups read many directories, because the reader's part of a cache cannot hold them. The cache
// is divided equally among a number of readers.
//
// A lookup requires one directory of every segment, so the cache keeps those of the smallest segments, and each other
// segment costs a read. Merging does not shrink the directories, but it limits these reads at any size of the state.
func (r *Reader) Thrashes(c *Cache, readers int) bool {
	capacity, full := c.directoryCapacity()
	if !full || !r.readsOutweighMerging() {
		return false
	}
	var groups int64
	for _, u := range r.stack.units {
		if len(u.live) > 0 {
			groups += int64(u.groups.Last-u.groups.First) + 1
		}
	}
	return slices.ContainsFunc(r.stack.units, func(u stackUnit) bool {
		sizes := make([]int64, len(u.live)) // as if the unit had all key groups of the reader
		for i, s := range u.live {
			sizes[i] = int64(s.index.directoryMemory) * groups / s.storedGroups()
		}
		slices.Sort(sizes)
		room := int64(capacity / max(readers, 1))
		for len(sizes) > 0 && sizes[0] <= room {
			room, sizes = room-sizes[0], sizes[1:]
		}
		return len(sizes) > maxUncachedSegments
	})
}

// readsOutweighMerging reports whether reading directories has already cost as much as merging all segments would. A few
// lookups in large state must not cause it to be rewritten.
func (r *Reader) readsOutweighMerging() bool {
	var balance int64
	seen := map[*segmentIndex]bool{}
	for _, u := range r.stack.units {
		for _, s := range u.live {
			if balance -= s.bytesIn(u.groups); !seen[s.index] {
				seen[s.index], balance = true, balance+s.index.directoryReads.Load()*mergedBytesPerRead
			}
		}
	}
	return balance >= 0
}

// directoryCapacity returns the memory that pages cannot take from directories, and whether directories have nearly filled it.
func (c *Cache) directoryCapacity() (bytes int, full bool) {
	const fullPercent = 90
	c.mu.Lock()
	defer c.mu.Unlock()
	bytes = c.limit - c.limit/minPageShare
	return bytes, c.bytes-c.pageBytes >= bytes/100*fullPercent
}
