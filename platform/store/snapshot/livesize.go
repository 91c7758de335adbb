package snapshot

import (
	"context"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// MaxCompression is the highest ratio between the results of LiveBytes and StateBytes.
	MaxCompression = 16
	// liveSampleBytes is the stored size of a sample.
	liveSampleBytes = 128 << 10
)

// LiveBytes estimates the uncompressed size of the live entries in a range of key groups. It extrapolates from the lowest
// hashes, which are a random sample of the keys. The sample probably misses a single large collection.
func (m *Manifest) LiveBytes(ctx context.Context, store blob.Store, operator string, g Groups) (int64, error) {
	r, err := OpenReader(ctx, store, m, operator, g)
	if err != nil {
		return 0, err
	}
	stored := m.StateBytes(operator, g)
	scale, limit := max(stored/liveSampleBytes, 1), stored*MaxCompression
	first, last := g.Hashes()
	it := pooledIterator(ctx, r.stack, IteratorOptions{ReadAhead: liveSampleBytes, Concurrent: true})
	defer iterators.Put(it)
	var total int64
	var previous Position
	for e := it.SeekGE(&state.Entry{Hash: first}, first+(last-first)/uint64(scale)); e != nil && total < limit; e = it.Next() {
		if r.floors.gone(e) {
			continue
		}
		if total += int64(len(e.Sub)+len(e.Value)) * scale; !SameCollection(e, &previous.Entry) {
			previous.Set(e)
			total += int64(len(e.Key)) * scale
		}
	}
	return min(total, limit), r.wrap(it.Err())
}
