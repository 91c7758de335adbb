package disk

import (
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// sampleBytes is the stored size from which the sizes of restored state are extrapolated. With keys of 200 bytes, the
	// standard error is 2%.
	sampleBytes = 512 << 10
	// sampleCollectionEntries limits what is counted of one collection, so that a hot key cannot prolong the restore.
	sampleCollectionEntries = 1024
)

// estimateSizes extrapolates from the lowest hashes, which are a random sample of the keys.
func (b *Backend) estimateSizes(first, last uint64) error {
	it := b.tree.NewIterator(snapshot.IteratorOptions{ReadAhead: sampleBytes, Concurrent: true})
	defer it.Release()
	scale := max(b.tree.Bytes()/sampleBytes, 1)
	b.estimated = true
	var keys group
	var collection snapshot.Position
	for e, n := it.SeekGE(&state.Entry{Hash: first}, first+(last-first)/uint64(scale)), 0; e != nil; {
		if err := b.countSample(&keys, e); err != nil {
			return err
		}
		if n++; !snapshot.SameCollection(e, &collection.Entry) {
			collection.Set(e)
			n = 1
		}
		if n < sampleCollectionEntries {
			e = it.Next()
		} else {
			e = it.NextCollection()
		}
	}
	if b.cold.keys > 1 { // many operators keep all state under one key
		b.cold = sizes{b.cold.keys * int(scale), b.cold.timers * int(scale), b.cold.bytes * scale}
	}
	return it.Err()
}

func (b *Backend) countSample(g *group, e *state.Entry) error {
	s := b.stateNamed(e.State)
	if s == nil {
		return nil
	}
	if e.Hash != g.hash {
		g.hash, g.keys = e.Hash, g.keys[:0]
	}
	if k := g.keyOf(e.Key); !k.present[afterLoad] {
		k.present[afterLoad] = true
		b.cold.keys, b.cold.bytes = b.cold.keys+1, b.cold.bytes+int64(len(e.Key))
	}
	b.cold.add(e, 1)
	return s.validate(e)
}
