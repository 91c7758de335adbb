package disk

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/base/aio"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/state"
)

// pageCacheModel evicts random pages.
type pageCacheModel struct {
	*rand.Rand
	policy   pageCachePolicy
	cached   []bool
	pages    []int
	capacity int
}

// read reads each page once on average, and returns the share of the reads that bypass the cache.
func (m *pageCacheModel) read() float64 {
	const batchSize = 500
	direct := 0
	for range len(m.cached) / batchSize {
		if m.policy.nextIsDirect() {
			direct += batchSize
			continue
		}
		var reads blob.Batch
		for range batchSize {
			page := m.IntN(len(m.cached))
			if m.cached[page] {
				reads.Hits++
				continue
			}
			reads.Misses++
			if m.cached[page], m.pages = true, append(m.pages, page); len(m.pages) > m.capacity {
				i, last := m.IntN(len(m.pages)), len(m.pages)-1
				m.cached[m.pages[i]], m.pages[i], m.pages = false, m.pages[last], m.pages[:last]
			}
		}
		m.policy.observe(&reads, int64(len(m.cached))*aio.Alignment)
	}
	return float64(direct) / float64(len(m.cached))
}

func TestThePageCacheIsBypassedOnlyWhileItIsTooSmall(t *testing.T) {
	const pages = 200_000
	for percent, bypassed := range map[int]bool{0: true, 15: true, 40: false, 100: false} {
		m := &pageCacheModel{Rand: rand.New(rand.NewPCG(testseed.Next(t), 0)), cached: make([]bool, pages), capacity: pages * percent / 100}
		if first, second := m.read(), m.read(); bypassed && second < 0.9 || !bypassed && first+second > 0 {
			t.Errorf("with room for %d%% of the pages, the shares of direct reads are %.2f and %.2f", percent, first, second)
		}
		m.capacity = pages
		for range probeEvery / 2 {
			m.read()
		}
		if share := m.read(); share > 0 {
			t.Errorf("after the cache has grown from %d%%, the share of direct reads is %.2f", percent, share)
		}
	}
}

// locatingStore counts the direct reads of its objects.
type locatingStore struct {
	blob.Store
	located *atomic.Int64
}

type locatingReader struct {
	blob.RandomReader
	located *atomic.Int64
}

func (s locatingStore) OpenRandom(name string) blob.RandomReader {
	return locatingReader{blob.OpenRandom(s.Store, name), s.located}
}

func (r locatingReader) Locate(offset, length int64) (*blob.SharedFile, int64, error) {
	r.located.Add(1)
	return blob.Locate(r.RandomReader, offset, length)
}

func TestLookupsThatBypassThePageCacheMatchTheModel(t *testing.T) {
	const keys = 6000
	for _, form := range []state.Form{state.Single, state.Entries} {
		seed, p, located := testseed.Next(t), newPipeline(t), new(atomic.Int64)
		p.origin.Store = locatingStore{p.origin.Store, located}
		r, noise := rand.New(rand.NewPCG(seed, 0)), rand.NewChaCha8([32]byte{})
		descriptor := state.Descriptor{Name: "v", Form: form}
		b := open(t, testStore(t, 512<<10), state.Options{Descriptors: []state.Descriptor{descriptor}})
		model := map[int]map[string][]byte{}
		for round := range 40 {
			if round%8 == 7 {
				b = p.restart(b, 1, descriptor)
			}
			b.Advance(1)
			b.pageCache.bypass = true
			batch, hashes, numbers := state.Keys{Offsets: []int32{0}}, []uint64{}, r.Perm(keys)[:1+r.IntN(1000)]
			for _, n := range numbers {
				key := strconv.Itoa(n)
				batch.Bytes, hashes = append(batch.Bytes, key...), append(hashes, xxhash.Sum64String(key))
				batch.Offsets = append(batch.Offsets, int32(len(batch.Bytes)))
			}
			for i, slot := range b.Resolve(batch, hashes, nil) {
				n, stored := numbers[i], map[string][]byte{}
				if form == state.Entries {
					for sub, value := range b.Scan(slot, 0, nil) {
						stored[string(sub)] = slices.Clone(value)
					}
				} else if value, found := b.Get(slot, 0); found {
					stored[""] = slices.Clone(value)
				}
				if !maps.EqualFunc(stored, model[n], bytes.Equal) {
					t.Fatalf("form %d, round %d: key %d has %d entries that differ from the model's %d", form, round, n, len(stored), len(model[n]))
				}
				value := make([]byte, 1+r.IntN([]int{200, 200_000}[r.IntN(300)/299]))
				_, _ = noise.Read(value)
				if sub := strconv.Itoa(r.IntN(8)); form == state.Entries {
					check(b.PutEntry(slot, 0, []byte(sub), value))
					stored[sub] = value
				} else {
					check(b.Put(slot, 0, value))
					stored[""] = value
				}
				model[n] = stored
			}
		}
		if located.Load() < keys/4 && !b.pageCache.unsupported {
			t.Errorf("form %d: only %d reads bypassed the page cache", form, located.Load())
		}
	}
}
