package snapshot

import (
	"bytes"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/state"
)

func TestCopiesOfDirectoriesCanBeIncompleteOrDamaged(t *testing.T) {
	r, entries := rand.New(rand.NewPCG(testseed.Next(t), 0)), values(200_000, 1) // the copies take two blocks
	for _, copied := range []int{0, r.IntN(len(entries)), len(entries)} {
		var out bytes.Buffer
		w, err := newSegmentWriter(&out)
		succeed(t, err)
		w.copies.maxBuffered, w.copies.spillDir = 1, t.TempDir()
		t.Cleanup(w.copies.close)
		for i := range entries {
			w.copies.enabled = i < copied
			succeed(t, w.add(&entries[i]))
		}
		info, err := w.close()
		succeed(t, err)
		stored := out.Bytes()
		m := &Manifest{Operators: []OperatorState{{Operator: "op", Segments: []SegmentRef{{
			Extent: Extent{Object: "o", Length: info.length, Inline: stored}, TailBytes: info.tailBytes, Groups: AllGroups(), Entries: info.entries,
		}}}}}
		table := openFiltered(t, nil, m)
		x := table.segments[0].index
		if copied == len(entries) && x.copied != len(x.blocks) {
			t.Errorf("%d of %d directories have copies", x.copied, len(x.blocks))
		}
		for _, b := range x.blocks[:x.copied] { // a lookup requires only one of the two
			stored[[]int64{b.offset, b.copyOffset}[r.IntN(2)]+r.Int64N(int64(b.directoryBytes))] ^= 1
		}
		for range 1000 {
			want := entries[r.IntN(len(entries))]
			if got, found, err := table.Get(t.Context(), want.Hash, want.Key); !found || !bytes.Equal(got.Value, want.Value) {
				t.Fatalf("with %d copies, key %x has %x, want %x: %v", x.copied, want.Key, got.Value, want.Value, err)
			}
		}
	}
}

func TestSpilledCopiesAreAPrefixOfTheDirectories(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for _, fault := range []string{"none", "create", "write", "read"} {
		dir := t.TempDir()
		c := directoryCopies{enabled: true, maxBuffered: 1 + r.IntN(3), spillDir: dir}
		if fault == "create" {
			c.spillDir = os.DevNull
		}
		var got, want []byte
		ends := []int{0}
		for i := range 200 {
			directory := bytes.Repeat([]byte{byte(i)}, 10_000+r.IntN(10_000))
			want = append(want, directory...)
			ends = append(ends, len(want))
			if c.add(directory); fault == "write" && i == 100 {
				c.close()
			}
		}
		if fault == "read" {
			succeed(t, c.file.Truncate(r.Int64N(1<<20)))
		}
		for block := range c.all {
			got = append(got, block...)
		}
		if !bytes.HasPrefix(want, got) || !slices.Contains(ends, len(got)) || (len(got) == len(want)) != (fault == "none") {
			t.Errorf("fault %s: the %d bytes of copies are not the expected part of %d bytes", fault, len(got), len(want))
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 || len(c.blocks) > c.maxBuffered {
			t.Errorf("fault %s: %d blocks are in memory, and the directory contains %v: %v", fault, len(c.blocks), files, err)
		}
		c.close()
	}
}

func TestSearchesAfterPrefilterMatchPlainOnes(t *testing.T) {
	r, entries, segments := rand.New(rand.NewPCG(testseed.Next(t), 0)), values(5000, 1), make([]fixed, 5)
	for _, e := range entries {
		for age := range segments {
			if e.Value, e.Tombstone = []byte{byte(age)}, r.IntN(5) == 0; r.IntN(4) == 0 {
				segments[age] = append(segments[age], e)
			}
		}
	}
	store, m := writeSegments(t, 0, segments...)
	m.Operators[0].Segments[1].Groups.First = 100 // the age of a segment differs between key groups
	stack := openFiltered(t, store, m).stack
	plain, fast := pooledIterator(t.Context(), stack, IteratorOptions{}), pooledIterator(t.Context(), stack, IteratorOptions{})
	for range 50 {
		var hashes []uint64
		var searches []state.Entry
		for i, step := r.IntN(100), 2+r.IntN(150); i < len(entries) && len(hashes) < PrefilterHashes; i += r.IntN(step) {
			if hashes, searches = append(hashes, entries[i].Hash), append(searches, entries[i]); r.IntN(60) == 0 {
				searches = append(searches, entries[r.IntN(len(entries))])
			}
		}
		fast.Prefilter(nil, hashes)
		for _, at := range searches {
			search := []func(*Iterator) *state.Entry{
				func(it *Iterator) *state.Entry { return it.Get(&at) },
				func(it *Iterator) *state.Entry { return it.SeekGE(&at, at.Hash) },
				func(it *Iterator) *state.Entry { return it.SeekGE(&at, 1<<64-1) },
			}[r.IntN(3)]
			got, want := search(fast), search(plain)
			if (got == nil) != (want == nil) || got != nil && (Compare(got, want) != 0 || !bytes.Equal(got.Value, want.Value)) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	}
}
