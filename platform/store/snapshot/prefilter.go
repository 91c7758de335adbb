package snapshot

import (
	"encoding/binary"
	"sort"
)

// PrefilterHashes is the most hashes that Prefilter accepts.
const PrefilterHashes = 64

// Prefilter returns a mask of the hashes that can have entries, judging only by cached filters. The hashes must be sorted.
//
// Nearly every probe of a filter misses the CPU cache. Here the misses overlap, so the searches that follow are faster too.
func (it *Iterator) Prefilter(hashes []uint64) (possible uint64) {
	for begin := 0; begin < len(hashes); {
		u := it.stack.unitOf(uint16(hashes[begin] >> (64 - GroupBits)))
		_, last := u.groups.Hashes()
		n := sort.Search(len(hashes)-begin, func(i int) bool { return hashes[begin+i] > last })
		for _, s := range u.live {
			possible |= s.index.prefilter(hashes[begin:begin+n]) << begin
		}
		begin += n
	}
	return possible
}

func (x *segmentIndex) prefilter(hashes []uint64) (possible uint64) {
	var items [PrefilterHashes]*cacheItem
	block := 0
	for i, hash := range hashes {
		if block = x.blockFrom(block, hash); block == len(x.lasts) {
			hashes = hashes[:i]
			break
		}
		items[i] = x.directories[block].Load()
	}
	var anyWord [wordBytes]byte
	var words [PrefilterHashes]*[wordBytes]byte
	var masks [PrefilterHashes]uint64 // the empty mask matches any word
	for i, item := range items[:len(hashes)] {
		if words[i] = &anyWord; item != nil && item.touch().filter != nil {
			word, mask := item.filter.probe(hashes[i])
			words[i], masks[i] = (*[wordBytes]byte)(word), mask
		}
	}
	for i, word := range words[:len(hashes)] { // the shorter this loop, the more loads are in flight
		masks[i] &^= binary.LittleEndian.Uint64(word[:])
	}
	for i, missing := range masks[:len(hashes)] {
		if missing == 0 {
			possible |= 1 << i
		}
	}
	return possible
}

// blockFrom is blockOf if the result is probably close to a block, and not before it.
func (x *segmentIndex) blockFrom(block int, hash uint64) int {
	const maxSteps = 16
	for end := min(block+maxSteps, len(x.lasts)); block < end; block++ {
		if x.lasts[block] >= hash {
			return block
		}
	}
	return x.blockOf(hash)
}
