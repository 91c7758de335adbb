package lazy

import (
	"slices"
)

const (
	// hashesPerRead is the number of hashes that one reader fetches at a time.
	hashesPerRead = 32
	// headStartHashes is the number of hashes that are loaded individually before the task spends as much time on
	// loading in order. It covers the batches that can be queued before the first barrier.
	headStartHashes = 32 << 10
)

// need loads the state of some hashes: their pieces if those are few, and otherwise only the hashes themselves.
func (b *Backend) need(hashes []uint64) {
	b.missing = b.missing[:0]
	for _, h := range hashes {
		if h >= b.first && h <= b.last && !b.has(h) {
			b.missing = append(b.missing, h)
		}
	}
	slices.Sort(b.missing)
	b.missing = slices.Compact(b.missing)
	if len(b.missing) == 0 {
		return
	}
	b.wanted = b.wanted[:0]
	for _, h := range b.missing {
		b.wanted = append(b.wanted, b.number(h))
	}
	if b.wanted = slices.Compact(b.wanted); len(b.wanted) <= fewPieces {
		b.load(b.wanted)
		return
	}
	b.hurry()
	if b.singles > min(headStartHashes, len(b.loaded)) {
		// Reading as many blocks in order as the hashes require makes the restore take at most about twice as long as it
		// would in order, and no batch waits for all of it. This also bounds the size of b.partial.
		for left := max(b.left-len(b.missing)*b.piecesPerHash, 0); b.left > left; {
			b.takeFrom(b.ready)
		}
		b.missing = slices.DeleteFunc(b.missing, b.has)
	}
	b.fetchMissing()
}

// fetchMissing loads the hashes in b.missing without the rest of their pieces.
func (b *Backend) fetchMissing() {
	b.singles += len(b.missing)
	var parts []selection
	for chunk := range slices.Chunk(slices.Clone(b.missing), hashesPerRead) { // the readers can outlive a failed task
		parts = append(parts, selection{hashes: chunk})
	}
	b.fetchAll(parts)
}

// has reports whether the state of a hash has been loaded.
func (b *Backend) has(hash uint64) bool {
	number := b.number(hash)
	if b.loaded[number].Load() {
		return true
	}
	_, found := slices.BinarySearch(b.partial[number], hash)
	return found
}

// markLoaded records hashes that were loaded without the rest of their pieces.
func (b *Backend) markLoaded(hashes []uint64) {
	for _, h := range hashes {
		number := b.number(h)
		i, _ := slices.BinarySearch(b.partial[number], h)
		b.partial[number] = slices.Insert(b.partial[number], i, h)
	}
}
