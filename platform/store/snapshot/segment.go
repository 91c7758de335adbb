package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/klauspost/compress/s2"

	"github.com/weirstream/weir/platform/store/state"
)

// A segment, version 4. It lies somewhere in an object; offsets count from its
// own begin. Numbers of fixed width are little-endian, uv is an unsigned varint,
// sv a signed one.
//
//	header   | "WSEG" 4 | version 2 | 0 2 |
//	block    | directory | page ... |   one after another; see directory.go
//	page     | CRC32C of what follows 4 | raw length 4 | codec 1 | stored bytes |
//	index    | states uv | { name length uv, name } ... |
//	         | blocks uv | { first hash 8, last hash 8, length in the file uv, entries uv, timers,
//	         |               length of the directory uv, raw length of the pages uv } ... |
//	timers   | of event time: spans uv, { begin sv of the first, else uv after the end before it; length uv } ... | of processing time: the same |
//	footer   | index offset 8 | index length 4 | CRC32C of the index 4 | entries 8 |
//	         | version 2 | 0 2 | CRC32C of the footer so far 4 | "GESW" 4 |
//
// A raw page is entries in the order (hash, state name, key, sub; no sub before
// every sub); the first of a page shares nothing with one before it.
//
//	entry    | flags 1 | state's number uv | hash 8, unless the same | key: shared uv, length uv, bytes, unless the same |
//	         | sub: shared uv, length uv, bytes, if any | expiry 8, if any | value: length uv, bytes, unless a tombstone |
//
// Entries of one hash may span pages and blocks. Blocks without entries can follow the others; see directorycopies.go.
//
// All earlier versions stay readable. Each of their blocks is a single large page, and their index lacks the last two
// lengths. Version 1 also lacks the timers. Version 3 has filters in blocks without entries, which are skipped.
const (
	segmentMagic   = "WSEG"
	footerMagic    = "GESW"
	segmentVersion = 4
	headerBytes    = 8
	footerBytes    = 36
	blockHead      = 9

	// Pages and blocks are closed at these raw sizes. A point read costs one page, and one directory unless that is cached.
	pageBytes       = 4 << 10
	pagedBlockBytes = 256 << 10
	blockBytes      = 32 << 10 // before version 4
	// A page with fewer than minPageEntries grows to sparsePageBytes, so that more directories fit in the cache.
	minPageEntries  = 8
	sparsePageBytes = 2 * pageBytes
	// maxBlockHashes closes a block of small entries early, to limit the size of its filter.
	maxBlockHashes = 4096

	maxEntryBytes = state.MaxValueBytes + state.MaxKeyBytes + state.MaxEntryKeyBytes + 1<<20
	maxBlockBytes = 2*pagedBlockBytes + maxEntryBytes
)

const (
	codecNone = 0
	codecS2   = 1
)

const (
	entryTombstone = 1 << iota
	entryExpires
	entrySameHash
	entrySameKey
	entryHasSub
	entryKnownFlags = 1<<iota - 1
)

// segmentIndex is a segment's tail, read back.
type segmentIndex struct {
	states  []string
	blocks  []blockRef
	lasts   []uint64 // the last hash of each block, which are searched faster than the blocks
	entries uint64
	paged   bool // the blocks have directories
	copied  int  // the number of blocks that have a copyOffset
	// directoryMemory is the size of all directories in a Cache.
	directoryMemory int
	directoryReads  atomic.Int64 // cache misses
	fragmentReads   atomic.Int64 // see countFragments

	// The remaining fields belong to the Cache. Directories are looked up without its lock.
	directories []atomic.Pointer[cacheItem]
	cached      map[cacheKey]*cacheItem
}

type blockRef struct {
	first, last              uint64
	offset, copyOffset       int64
	length                   int
	directoryBytes, rawBytes int32
	timers                   *timerSpans
}

var errSegment = errors.New("the object is not a state segment, or its version is not supported")

// parseTail reads index and footer; the segment is length bytes long.
func parseTail(tail []byte, length int64) (*segmentIndex, error) {
	if len(tail) < footerBytes || int64(len(tail))+headerBytes > length {
		return nil, errShort
	}
	footer := tail[len(tail)-footerBytes:]
	f := decoder{b: footer}
	offset, indexLength, indexSum, entries := f.u64(), f.u32(), f.u32(), f.u64()
	version, _, sum := f.u16(), f.u16(), f.u32()
	switch index := tail[:len(tail)-footerBytes]; {
	case string(f.b) != footerMagic || version == 0 || version > segmentVersion:
		return nil, errSegment
	case sum != checksum(footer[:28]):
		return nil, errors.New("footer checksum mismatch")
	case uint64(indexLength) != uint64(len(index)) || offset != uint64(length)-uint64(len(tail)):
		return nil, errors.New("the index offset in the footer is invalid")
	case indexSum != checksum(index):
		return nil, errors.New("index checksum mismatch")
	default:
		x, err := parseIndex(index, int64(offset), version)
		if err == nil {
			x.entries = entries
		}
		return x, err
	}
}

func parseIndex(b []byte, end int64, version uint16) (*segmentIndex, error) {
	d := decoder{b: b}
	x := &segmentIndex{states: make([]string, d.count(1)), paged: version == segmentVersion}
	for i := range x.states {
		x.states[i] = d.str()
	}
	count := d.count(18)
	x.blocks, x.lasts, x.directories = make([]blockRef, 0, count), make([]uint64, 0, count), make([]atomic.Pointer[cacheItem], count)
	at, last := int64(headerBytes), uint64(0)
	for i := range count {
		r := blockRef{first: d.u64(), last: d.u64(), offset: at, rawBytes: blockBytes}
		r.length = d.limited("block length", blockHead+maxBlockBytes)
		entries := d.limited("block entry count", maxBlockBytes)
		if version >= 2 {
			r.timers = d.timerSpans()
		}
		if x.paged {
			r.directoryBytes = int32(d.limited("block directory length", uint64(r.length)))
			r.rawBytes = int32(d.limited("raw block length", maxBlockBytes))
		}
		if r.first > r.last || r.first < last || r.length < blockHead {
			d.fail(fmt.Errorf("block %d is out of order", i))
		}
		if at, last = at+int64(r.length), r.last; entries > 0 {
			x.blocks, x.lasts = append(x.blocks, r), append(x.lasts, r.last)
			x.directoryMemory += itemBytes + int(r.directoryBytes)
		}
	}
	if err := d.end(); err != nil {
		return nil, err
	}
	if at != end {
		return nil, errors.New("the last block does not end where the index starts")
	}
	return x, x.locateCopies(end)
}

// blockOf returns the first block whose last hash is not below a hash.
func (x *segmentIndex) blockOf(hash uint64) int {
	i, _ := slices.BinarySearch(x.lasts, hash)
	return i
}

// span returns the blocks that can contain hashes of a range.
func (x *segmentIndex) span(first, last uint64) (begin, end int) {
	begin = x.blockOf(first)
	return begin, begin + sort.Search(len(x.blocks)-begin, func(i int) bool { return x.blocks[begin+i].first > last })
}

// openPage verifies a page and returns its raw bytes. They are part of the page itself or of the buffer, which can grow.
func openPage(page []byte, buffer *[]byte) ([]byte, error) {
	if len(page) < blockHead {
		return nil, errShort
	}
	if binary.LittleEndian.Uint32(page) != checksum(page[4:]) {
		return nil, errors.New("block checksum mismatch")
	}
	length, body := binary.LittleEndian.Uint32(page[4:]), page[blockHead:]
	if length > maxBlockBytes {
		return nil, fmt.Errorf("the block is %d bytes long, but the limit is %d", length, maxBlockBytes)
	}
	switch page[8] {
	case codecNone:
		if int(length) != len(body) {
			return nil, errLength
		}
		return body, nil
	case codecS2:
		if n, err := s2.DecodedLen(body); err != nil || n != int(length) {
			return nil, errLength
		}
		*buffer = slices.Grow((*buffer)[:0], int(length))
		raw, err := s2.Decode((*buffer)[:length], body)
		if err != nil {
			return nil, fmt.Errorf("the block cannot be decompressed: %w", err)
		}
		return raw, nil
	}
	return nil, fmt.Errorf("the block uses unknown codec %d", page[8])
}

var errLength = errors.New("the actual length of the block does not match its declared length")
