package pebble

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/state"
)

// Tables have to say of every hash what Pebble's iterators say, whatever was merged,
// is being merged, or stands in the memtable alone.
func TestTablesSayWhatIteratorsSay(t *testing.T) {
	one := []state.Descriptor{{Name: "value", Form: state.Single}}
	for name, descriptors := range map[string][]state.Descriptor{
		"one row a key":   one,
		"many rows a key": append(one, state.Descriptor{Name: "list", Form: state.Entries}, state.Descriptor{Name: "other", Form: state.Single}),
	} {
		t.Run(name, func(t *testing.T) {
			seed := testseed.Next(t)
			rng := rand.New(rand.NewPCG(seed, 0))
			s := testStore(t, 1)
			s.ingest, s.gather, s.filterRead = 40, 3, 1
			b := open(t, s, state.Options{Descriptors: descriptors})
			defer b.Close()
			compared := 0
			for range 80 {
				changeSome(t, b, rng, len(descriptors) > 1)
				b.Freeze().Release()
				for b.unmerged > 0 {
					b.settle(wait)
				}
				compared += compareReaders(t, b, rng)
			}
			compareUncachedReads(t, b)
			if compared == 0 {
				t.Error("tables were never used")
			}
		})
	}
}

const comparedKeys = 3000

// keyNumber makes a key; every tenth has the hash of the one before.
func keyNumber(n int) ([]byte, uint64) {
	key := binary.BigEndian.AppendUint32(nil, uint32(n))
	if n%10 == 9 {
		n--
	}
	return key, uint64(n) * 0x9e3779b97f4a7c15
}

// changeSome changes a few keys, or more than go through the memtable.
func changeSome(t *testing.T, b *Backend, rng *rand.Rand, many bool) {
	t.Helper()
	b.Advance(1)
	for range 1 + rng.IntN(2)*rng.IntN(400) {
		key, hash := keyNumber(rng.IntN(comparedKeys))
		slot := b.Resolve(state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}, []uint64{hash}, nil)[0]
		value := bytes.Repeat([]byte{byte(rng.Uint32())}, rng.IntN(50)*rng.IntN(50)*rng.IntN(3))
		var err error
		switch what := rng.IntN(10); {
		case what < 2:
			b.Clear(slot, 0)
		case what < 6 || !many:
			err = b.Put(slot, 0, value)
		case what < 8:
			err = b.PutEntry(slot, 1, value[:min(len(value), 3)], value)
		case what == 8:
			b.Clear(slot, 1)
		default:
			b.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: rng.Int64N(100)})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func compareReaders(t *testing.T, b *Backend, rng *rand.Rand) (compared int) {
	t.Helper()
	tables := b.tablesNow()
	if tables == nil {
		return 0
	}
	defer b.newest.letGo(tables)
	const neverPaged = 1 << 30
	byTables, byIterator := reader{pagedBytes: neverPaged}, reader{pagedBytes: neverPaged}
	defer byIterator.close()
	for range 400 {
		key, hash := keyNumber(rng.IntN(comparedKeys * 11 / 10))
		if tables.isYoung(hash) {
			continue
		}
		compared++
		byTables.bytes, byTables.found = byTables.bytes[:0], byTables.found[:0]
		byIterator.bytes, byIterator.found = byIterator.bytes[:0], byIterator.found[:0]
		var wanted []byte
		if b.hasOneRow() {
			wanted = key
		}
		if err := byTables.rowsOf(tables, 0, hash, wanted); err != nil {
			t.Fatal(err)
		}
		byIterator.misses = []miss{{hash: hash}}
		if err := byIterator.seek(b, 0); err != nil {
			t.Fatal(err)
		}
		got, want := rowsFound(&byTables, wanted), rowsFound(&byIterator, wanted)
		if !slices.Equal(got, want) {
			t.Fatalf("key %x of hash %x: tables say %.300q, an iterator %.300q", key, hash, got, want)
		}
	}
	return compared
}

// uncachedFile has no block in the page cache.
type uncachedFile struct{ vfs.File }

func (uncachedFile) readOrPrefetch([]byte, int64) error { return errPrefetching }

// compareUncachedReads checks that a batch finds the same rows if its blocks are prefetched.
func compareUncachedReads(t *testing.T, b *Backend) {
	t.Helper()
	current := b.tablesNow()
	if current == nil {
		return
	}
	defer b.newest.letGo(current)
	uncached := *current
	uncached.levels = nil
	for _, l := range current.levels {
		copied := level{lasts: l.lasts}
		for _, f := range l.files {
			copied.files = append(copied.files, &table{file: uncachedFile{f.file}, first: f.first, last: f.last, ends: f.ends, begins: f.begins})
		}
		uncached.levels = append(uncached.levels, copied)
	}
	var results [2][]string
	for i, from := range []*tables{nil, &uncached} { // without tables, an iterator reads
		r := reader{tables: from, pagedBytes: 1 << 30}
		for n := range comparedKeys / 10 {
			_, hash := keyNumber(10*n + 8)
			r.misses = append(r.misses, miss{hash: hash}, miss{hash: hash})
		}
		r.read(b)
		check(errors.Join(r.err, r.close()))
		results[i] = slices.Sorted(slices.Values(rowsFound(&r, nil)))
	}
	if !slices.Equal(results[0], results[1]) {
		t.Errorf("an iterator finds %d rows, but prefetching finds %d, or different ones", len(results[0]), len(results[1]))
	}
}

// rowsFound are the rows of a key, or of all if that is nil.
func rowsFound(r *reader, key []byte) (rows []string) {
	for _, f := range r.found {
		if key == nil || r.isOf(f, key) {
			rows = append(rows, fmt.Sprintf("%x=%x", r.keyOf(f), r.bytes[f.value:f.end]))
		}
	}
	return rows
}

type failingFile struct{ vfs.File }

var errDisk = errors.New("the disk is gone")

func (failingFile) ReadAt([]byte, int64) (int, error) { return 0, errDisk }

type lyingFile struct{ vfs.File }

func (f lyingFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	p[len(p)/2] ^= 4
	return n, err
}

func TestABlockThatCannotBeReadIsNoMissingKey(t *testing.T) {
	for name, broken := range map[string]func(vfs.File) vfs.File{
		"an error":    func(f vfs.File) vfs.File { return failingFile{f} },
		"another bit": func(f vfs.File) vfs.File { return lyingFile{f} },
	} {
		t.Run(name, func(t *testing.T) {
			s := testStore(t, 1)
			s.ingest = 1
			b := open(t, s, state.Options{Descriptors: []state.Descriptor{{Name: "value", Form: state.Single}}})
			defer b.Close()
			key, hash := keyNumber(7)
			keys := state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}
			if err := b.Put(b.Resolve(keys, []uint64{hash}, nil)[0], 0, []byte("here")); err != nil {
				t.Fatal(err)
			}
			b.Freeze().Release()
			for b.unmerged > 0 {
				b.settle(wait)
			}
			for range 3 { // the first rounds take away that it was just asked for
				b.Advance(1)
			}
			if b.hot.Has(key, hash) {
				t.Fatal("the key is still in memory")
			}
			for f := range b.newest.now.all {
				f.file = broken(f.file)
			}
			defer func() {
				var failure state.Failure
				if err, _ := recover().(error); !errors.As(err, &failure) {
					t.Errorf("the task goes on with %v", err)
				}
			}()
			_, there := b.Get(b.Resolve(keys, []uint64{hash}, nil)[0], 0)
			t.Errorf("the key is there: %v", there)
		})
	}
}

// An iterator keeps the files that were there when it was opened, merged away or not.
func TestIteratorsThatAreNotNeededAnyMoreAreClosed(t *testing.T) {
	s := testStore(t, 1)
	s.ingest = 1
	b := open(t, s, state.Options{Descriptors: []state.Descriptor{{Name: "value", Form: state.Single}}})
	defer b.Close()
	resolve := func(n int) state.Slot {
		key, hash := keyNumber(n)
		return b.Resolve(state.Keys{Bytes: key, Offsets: []int32{0, int32(len(key))}}, []uint64{hash}, nil)[0]
	}
	for n := range 10 {
		key, hash := keyNumber(n * 10)
		if err := b.Load(state.Entry{Hash: hash, State: "value", Key: key, Value: []byte("loaded")}); err != nil {
			t.Fatal(err)
		}
	}
	resolve(0) // what was just loaded is read by an iterator
	if b.readers[0].iter == nil {
		t.Fatal("no iterator was used")
	}
	for n := 1; b.tablesNowAndLetGo() == nil || n < 5; n++ {
		if err := b.Put(resolve(1000+n), 0, []byte("new")); err != nil {
			t.Fatal(err)
		}
		b.Freeze().Release()
		for b.unmerged > 0 {
			b.settle(wait)
		}
	}
	if _, there := b.Get(resolve(50), 0); !there {
		t.Error("a loaded key is not there")
	}
	if b.readers[0].iter != nil {
		t.Error("an iterator that nobody reads by is still open")
	}
}

func (b *Backend) tablesNowAndLetGo() *tables {
	t := b.tablesNow()
	b.newest.letGo(t)
	return t
}
