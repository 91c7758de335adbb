package snapshot

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
)

type requestCounter struct {
	blob.Store
	gets atomic.Int64
}

func (s *requestCounter) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	s.gets.Add(1)
	return s.Store.Get(ctx, name, offset, length)
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeSegments writes one checkpoint per segment. The first old ones have version 2.
func writeSegments(t *testing.T, old int, segments ...fixed) (store *requestCounter, m *Manifest) {
	t.Helper()
	store = &requestCounter{Store: memblob.New(memblob.Options{})}
	for i, entries := range segments {
		id := PartID{Pipeline: "p", Checkpoint: uint64(i + 1), Attempt: 1, Worker: "w", VolumeBits: 15}
		p, err := WritePart(t.Context(), store, id, []OperatorSnapshot{{Operator: "op", Groups: AllGroups(), Keyed: entries}})
		succeed(t, err)
		if i < old {
			replaceWithVersion2(t, store, id, &p.Operators[0].Segments[0], entries)
		}
		m, err = BuildManifest(m, Meta{Pipeline: "p", Checkpoint: id.Checkpoint, Attempt: 1}, []*Part{p})
		succeed(t, err)
	}
	return store, m
}

func openFiltered(t *testing.T, store blob.Store, m *Manifest) *Table {
	t.Helper()
	table, err := OpenTable(t.Context(), m, TableOptions{Store: store, Cache: NewCache(1 << 20), Operator: "op", State: "v"})
	succeed(t, err)
	return table
}

// Keys share hashes, so the entries of a hash span blocks and filters.
func TestFilteredReadsMatchAMap(t *testing.T) {
	const keys = 60_000
	key := func(i int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(i)) }
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 0))
		hashes := make([]uint64, keys)
		for i := 1; i < keys; i++ {
			if hashes[i] = hashes[i-1]; r.Uint64N(seed+1) == 0 {
				hashes[i] = r.Uint64()
			}
		}
		slices.Sort(hashes)
		want, segments := map[string]string{}, make([]fixed, 4)
		for n, share := range []float64{0.8, 0.5, 0.001, 0.1} {
			for i, hash := range hashes {
				if r.Float64() >= share {
					continue
				}
				e := state.Entry{Hash: hash, State: "v", Key: key(i), Value: key(r.Int()), Tombstone: r.IntN(4) == 0}
				if want[string(e.Key)] = string(e.Value); e.Tombstone {
					delete(want, string(e.Key))
				}
				segments[n] = append(segments[n], e)
			}
		}
		store, m := writeSegments(t, int(seed), segments...)
		succeed(t, Verify(t.Context(), store, m))
		table := openFiltered(t, store, m)
		for name, read := range map[string]func(loaderFunc) error{
			"hashes":  func(f loaderFunc) error { return table.Hashes(t.Context(), hashes, f) },
			"range":   func(f loaderFunc) error { return table.Range(t.Context(), 0, 1<<64-1, f) },
			"restore": func(f loaderFunc) error { return Restore(t.Context(), store, m, "op", AllGroups(), f) },
			"get": func(f loaderFunc) error {
				for i, hash := range hashes {
					e, found, err := table.Get(t.Context(), hash, key(i))
					if found {
						err = f(e)
					}
					if err != nil {
						return err
					}
				}
				return nil
			},
		} {
			got := map[string]string{}
			succeed(t, read(func(e state.Entry) error {
				got[string(e.Key)] = string(e.Value)
				return nil
			}))
			if !maps.Equal(got, want) {
				t.Errorf("seed %d, %s: the %d entries differ from the %d of the map", seed, name, len(got), len(want))
			}
		}
	}
}

func TestFiltersSkipSegmentsWithoutTheKey(t *testing.T) {
	var present, absent fixed
	for pair := range slices.Chunk(values(40_000, 10), 2) {
		present, absent = append(present, pair[0]), append(absent, pair[1])
	}
	store, m := writeSegments(t, 0, present)
	table := openFiltered(t, store, m)
	for _, e := range absent {
		succeed(t, table.Hashes(t.Context(), []uint64{e.Hash}, func(state.Entry) error { return errors.New("unexpected entry") }))
	}
	if gets := int(store.gets.Load()); gets > len(absent)/40 {
		t.Errorf("%d absent keys caused %d requests, want at most 2.5%%", len(absent), gets)
	}
}

func TestADamagedFilterIsReported(t *testing.T) {
	entries := values(2000, 1)
	store, m := writeSegments(t, 0, entries, entries)
	s := &m.Operator("op").Segments[1]
	b, err := readExtent(t.Context(), store, s.Extent, 0, s.Length)
	succeed(t, err)
	s.Inline = bytes.Clone(b)
	s.Inline[headerBytes+1000] ^= 1
	table := openFiltered(t, store, m)
	_, _, getErr := table.Get(t.Context(), entries[0].Hash, entries[0].Key)
	hashesErr := table.Hashes(t.Context(), []uint64{entries[0].Hash}, func(state.Entry) error { return nil })
	for _, err := range []error{getErr, hashesErr, Verify(t.Context(), store, m)} {
		if !errors.Is(err, state.ErrDamaged) {
			t.Errorf("got %v, want damage", err)
		}
	}
}

// A change to the filter's hash functions would hide the keys of stored segments.
func TestStoredFiltersContainTheirKeys(t *testing.T) {
	for _, dir := range []string{"testdata/v3", "testdata/v4"} {
		files := goldenOf(t, dir)
		r, err := OpenReader(t.Context(), files.store, files.manifest, "count", AllGroups())
		succeed(t, err)
		var hashes []uint64
		for _, line := range files.Entries {
			hashes = append(hashes, line.entry().Hash)
		}
		found := 0
		succeed(t, r.Hashes(t.Context(), hashes, func(state.Entry) error { found++; return nil }))
		if found != len(hashes) {
			t.Errorf("%s: found %d of %d entries", dir, found, len(hashes))
		}
	}
}

func TestACanceledRestoreIsNotComplete(t *testing.T) {
	entries := values(40_000, 10)
	store, m := writeSegments(t, 2, entries)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	loaded := 0
	err := Restore(ctx, store, m, "op", AllGroups(), loaderFunc(func(state.Entry) error { cancel(); loaded++; return nil }))
	if err == nil && loaded != len(entries) {
		t.Errorf("the restore succeeded with %d of %d entries", loaded, len(entries))
	}
}

func FuzzDirectory(f *testing.F) {
	var w directoryWriter
	w.addEntry(7, true)
	w.addPage(7, 100)
	f.Add(w.finish()[blockHead:], int64(100), uint64(7))
	f.Fuzz(func(t *testing.T, raw []byte, size int64, hash uint64) {
		if d, err := parseDirectory(raw, size); err == nil && d.filter.mayContain(hash) {
			if page := d.pageOf(hash); d.begin(page) > d.begin(page+1) || d.begin(page+1) > size {
				t.Errorf("page %d is outside its block", page)
			}
		}
	})
}

func FuzzSkipMatchesNext(f *testing.F) {
	w, _ := newSegmentWriter(io.Discard)
	for i, e := range values(12, 150) {
		e.Expires, e.Tombstone = int64(i%2), i == 7
		if i%4 != 2 {
			_ = w.add(&e)
		}
		for n := range i % 4 {
			e.Sub, e.Value = append(bytes.Repeat([]byte{'s'}, i*i*i/8), byte(n)), []byte{byte(n)}
			_ = w.add(&e)
		}
		f.Add(bytes.Clone(w.raw.b), e.Hash)
	}
	f.Fuzz(func(t *testing.T, raw []byte, hash uint64) {
		var plain, fast blockEntries
		plain.reset(raw, []string{"v"})
		fast.reset(raw, []string{"v"})
		for plain.next() {
			if plain.entry.Hash < hash {
				continue
			}
			for fast.skipBelow(hash); fast.next() && fast.entry.Hash < hash; {
				fast.skipBelow(hash)
			}
			if Compare(&fast.entry, &plain.entry) != 0 || !bytes.Equal(fast.entry.Value, plain.entry.Value) {
				t.Fatalf("got %v, want %v", fast.entry, plain.entry)
			}
		}
		fast.skipBelow(hash) // invalid entries must not cause a panic
	})
}
