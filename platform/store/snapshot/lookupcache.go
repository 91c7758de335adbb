package snapshot

import (
	"bytes"
	"container/list"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/store/state"
)

// LookupCache is an LRU cache of the blocks that Table.Get has read. It is safe for concurrent use.
type LookupCache struct {
	limit int

	mu     sync.Mutex // guards what follows
	blocks map[lookupKey]*list.Element
	recent list.List // of *lookupBlock, the most recently used first
	bytes  int
}

type lookupKey struct {
	segment *segmentIndex
	number  int
}

// NewLookupCache returns a cache of at most limit bytes.
func NewLookupCache(limit int) *LookupCache {
	return &LookupCache{limit: limit, blocks: map[lookupKey]*list.Element{}}
}

func (c *LookupCache) get(segment *segmentIndex, number int) *lookupBlock {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.blocks[lookupKey{segment, number}]
	if e == nil {
		return nil
	}
	c.recent.MoveToFront(e)
	return e.Value.(*lookupBlock)
}

func (c *LookupCache) put(segment *segmentIndex, number int, b *lookupBlock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b.key = lookupKey{segment, number}
	c.remove(b.key)
	c.blocks[b.key] = c.recent.PushFront(b)
	for c.bytes += b.size(); c.bytes > c.limit; {
		c.remove(c.recent.Back().Value.(*lookupBlock).key)
	}
}

func (c *LookupCache) evict(segment *segmentIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for number := range segment.blocks {
		c.remove(lookupKey{segment, number})
	}
}

func (c *LookupCache) remove(k lookupKey) {
	if e := c.blocks[k]; e != nil {
		c.bytes -= c.recent.Remove(e).(*lookupBlock).size()
		delete(c.blocks, k)
	}
}

// lookupBlock is a block without prefix compression, so that it can be searched. Entry i is data[ends[i-1]:ends[i]]:
//
//	| tombstone 1 | expiry, a varint | key length, a uvarint | key | value |
//
// A filter block has no entries, and data is the filter.
type lookupBlock struct {
	key    lookupKey
	hashes []uint64
	ends   []uint32
	data   []byte
}

// lookupBlockOverhead is the approximate size of a cached block without entries.
const lookupBlockOverhead = 256

func (b *lookupBlock) size() int {
	return lookupBlockOverhead + 8*cap(b.hashes) + 4*cap(b.ends) + cap(b.data)
}

// newLookupBlock indexes the entries of one state in a decompressed block.
func newLookupBlock(raw []byte, states []string, name string) (*lookupBlock, error) {
	const typicalEntryBytes = 24
	n := min(len(raw), blockBytes) / typicalEntryBytes
	b := &lookupBlock{hashes: make([]uint64, 0, n), ends: make([]uint32, 0, n), data: make([]byte, 0, len(raw))}
	var entries blockEntries
	for entries.reset(raw, states); entries.next(); {
		e := &entries.entry
		if e.State != name {
			continue
		}
		var tombstone byte
		if e.Tombstone {
			tombstone = 1
		}
		b.data = binary.AppendUvarint(binary.AppendVarint(append(b.data, tombstone), e.Expires), uint64(len(e.Key)))
		b.data = append(append(b.data, e.Key...), e.Value...)
		b.hashes, b.ends = append(b.hashes, e.Hash), append(b.ends, uint32(len(b.data)))
	}
	return b, entries.d.err
}

func (b *lookupBlock) find(hash uint64, key []byte) (state.Entry, bool) {
	for i, _ := slices.BinarySearch(b.hashes, hash); i < len(b.hashes) && b.hashes[i] == hash; i++ {
		entry := b.data[:b.ends[i]:b.ends[i]]
		if i > 0 {
			entry = entry[b.ends[i-1]:]
		}
		expires, n := binary.Varint(entry[1:])
		length, m := binary.Uvarint(entry[1+n:])
		if rest := entry[1+n+m:]; bytes.Equal(rest[:length], key) {
			return state.Entry{Hash: hash, Key: rest[:length:length], Value: rest[length:], Expires: expires, Tombstone: entry[0] == 1}, true
		}
	}
	return state.Entry{}, false
}
