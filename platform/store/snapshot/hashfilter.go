package snapshot

// minBitsPerHash is the density at which a HashFilter is full. Its false positive rate is then about 15%.
const minBitsPerHash = 5

// HashFilter is a Bloom filter whose memory is taken from a Cache. It is not safe for concurrent use.
type HashFilter struct {
	cache *Cache
	bits  filter
	added int
	// touched keeps the compiler from removing the loads of Prefetch.
	touched byte
}

// NewHashFilter returns an empty filter of at most maxBytes, and at most one of several equal parts of half the cache. It
// returns nil if other filters have taken that half.
func (c *Cache) NewHashFilter(maxBytes int64, parts int) *HashFilter {
	c.mu.Lock()
	defer c.mu.Unlock()
	half := (c.limit + c.lent) / 2
	size := int(min(int64(min(half/parts, half-c.lent)), max(maxBytes, wordBytes))) / wordBytes * wordBytes
	if size == 0 {
		return nil
	}
	c.limit, c.lent = c.limit-size, c.lent+size
	c.shrink(c.limit)
	return &HashFilter{cache: c, bits: make(filter, size)}
}

// Add adds hashes.
func (f *HashFilter) Add(hashes []uint64) {
	f.Prefetch(hashes)
	for _, hash := range hashes {
		if !f.bits.mayContain(hash) {
			f.bits.add(hash)
			f.added++
		}
	}
}

// Prefetch loads the words of hashes into the CPU cache. Unlike those of separate probes, the misses overlap.
func (f *HashFilter) Prefetch(hashes []uint64) {
	sum, words := byte(0), f.bits
	for _, hash := range hashes {
		sum += words[words.wordAt(hash)]
	}
	f.touched = sum
}

// MayContain reports false only for hashes that were not added.
func (f *HashFilter) MayContain(hash uint64) bool { return f.bits.mayContain(hash) }

// Full reports whether the filter has too many hashes to be useful.
func (f *HashFilter) Full() bool { return f.added*minBitsPerHash > 8*len(f.bits) }

// Close returns the memory to the cache.
func (f *HashFilter) Close() {
	c := f.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit, c.lent, f.bits = c.limit+len(f.bits), c.lent-len(f.bits), nil
}
