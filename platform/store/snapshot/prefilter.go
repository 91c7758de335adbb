package snapshot

import (
	"encoding/binary"
	"math/bits"
	"sort"
)

const (
	// PrefilterHashes is the most hashes that Prefilter accepts.
	PrefilterHashes = 2 * maskHashes
	maskHashes      = 64
)

// hashSet has a bit for each position in a list of hashes.
type hashSet [PrefilterHashes / maskHashes]uint64

func (s *hashSet) has(i int) bool { return s[uint(i)/maskHashes]>>(uint(i)%maskHashes)&1 != 0 }

// exclusions is the result of the last Prefilter.
type exclusions struct {
	hashes []uint64
	next   int       // the position of the last search
	byAge  []hashSet // the hashes that the segment of an age does not contain
}

// positionOf returns the position of a hash, or -1 if it was not filtered. It is fastest for ascending hashes.
func (x *exclusions) positionOf(hash uint64) int {
	if x.next > 0 && x.hashes[x.next-1] >= hash {
		x.next = 0
	}
	for x.next < len(x.hashes) && x.hashes[x.next] < hash {
		x.next++
	}
	if x.next < len(x.hashes) && x.hashes[x.next] == hash {
		return x.next
	}
	return -1
}

func (x *exclusions) excludes(age, position int) bool {
	return position >= 0 && x.byAge[age].has(position)
}

// Prefilter appends the positions of the hashes that can have entries, judging only by cached filters. The hashes must be
// sorted.
//
// Nearly every probe of a filter misses the CPU cache. Here the misses overlap. The searches for these hashes that follow
// skip the segments that were excluded.
func (it *Iterator) Prefilter(positions []int, hashes []uint64) []int {
	x := &it.exclusions
	x.hashes, x.next, x.byAge = append(x.hashes[:0], hashes...), 0, x.byAge[:0]
	for begin := 0; begin < len(hashes); {
		u := it.stack.unitOf(uint16(hashes[begin] >> (64 - GroupBits)))
		_, last := u.groups.Hashes()
		n := sort.Search(min(len(hashes)-begin, maskHashes-begin%maskHashes), func(i int) bool { return hashes[begin+i] > last })
		var possible uint64
		for age, s := range u.live {
			if age == len(x.byAge) {
				x.byAge = append(x.byAge, hashSet{})
			}
			mask := s.index.prefilter(hashes[begin : begin+n])
			possible |= mask
			x.byAge[age][begin/maskHashes] |= (1<<n - 1) &^ mask << (begin % maskHashes)
		}
		for ; possible != 0; possible &= possible - 1 {
			positions = append(positions, begin+bits.TrailingZeros64(possible))
		}
		begin += n
	}
	return positions
}

func (x *segmentIndex) prefilter(hashes []uint64) (possible uint64) {
	var items [maskHashes]*cacheItem
	block := 0
	for i, hash := range hashes {
		if block = x.blockFrom(block, hash); block == len(x.lasts) {
			hashes = hashes[:i]
			break
		}
		items[i] = x.directories[block].Load()
	}
	var anyWord [wordBytes]byte
	var words [maskHashes]*[wordBytes]byte
	var masks [maskHashes]uint64 // the empty mask matches any word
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
