package snapshot

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

func TestFoldWritesOneObjectAndCopiesEachSegmentOnce(t *testing.T) {
	for _, entries := range []int{200, 5000} { // in logged manifests, and in objects of their own
		ctx, store, all := t.Context(), memblob.New(memblob.Options{}), values(entries, 50)
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		var logged, folded *Manifest
		var id uint64
		commit := func() {
			id++
			p, err := WritePart(ctx, store, PartID{Pipeline: "p", Checkpoint: id, Attempt: 1, Worker: "w", Logged: true}, []OperatorSnapshot{{Operator: "op", Groups: AllGroups(), Keyed: all}})
			check(err)
			logged, err = BuildManifest(logged, Meta{Pipeline: "p", Checkpoint: id, Attempt: 1, Kind: Checkpoint}, []*Part{p})
			check(err)
			digest, _, err := WriteLoggedManifest(ctx, store, logged)
			check(err)
			logged, err = ReadManifest(ctx, store, blob.LogName(logged.Name(digest)), digest)
			check(err)
		}
		fold := func() (err error) {
			if folded, err = Fold(ctx, store, logged, folded, 0); err == nil {
				_, _, err = WriteManifest(ctx, store, folded)
			}
			return err
		}
		for range 4 {
			commit()
		}
		check(fold())
		// The second fold cannot read the first four segments from the log, and must refer to their copies.
		objects := 0
		deleteLog := func() {
			objects = 0
			for info, err := range store.List(ctx, "p/") {
				check(err)
				if blob.InLog(info.Name) {
					check(store.Delete(ctx, info.Name))
				} else if !strings.Contains(info.Name, "/manifest-") {
					objects++
				}
			}
		}
		deleteLog()
		commit()
		check(fold())
		deleteLog()

		check(Verify(ctx, store, folded))
		var got, want keyList
		for _, e := range all {
			want = append(want, string(e.Key))
		}
		check(Restore(ctx, store, folded, "op", AllGroups(), &got))
		if !slices.Equal(got, want) || folded.LiveSegments() != 5 || objects > 2 {
			t.Errorf("%d entries: restored %d from %d segments in %d objects, want 5 segments in at most 2", entries, len(got), folded.LiveSegments(), objects)
		}
		merge := Merge{Operator: "op", Groups: AllGroups(), Inputs: logged.Operators[0].Segments}
		if !logged.HasInputs(merge) || folded.HasInputs(merge) {
			t.Errorf("%d entries: a merge of logged segments must be obsolete exactly when they have moved", entries)
		}
	}
}

// A manifest that uses the copies of one fold can be committed after the next fold, and after its garbage collection.
func TestFoldKeepsTheCopiesOfRetainedOutput(t *testing.T) {
	for _, volumeBits := range []int{7, 10, DefaultVolumeBits} {
		for size := 1; size < 4*InlineBytes; size += size/2 + 1 {
			ctx, store := t.Context(), memblob.New(memblob.Options{})
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatalf("%d bytes in volumes of %d: %v", size, 1<<volumeBits, err)
				}
			}
			commit := func(prev *Manifest, id uint64, data ...[]byte) *Manifest {
				p, err := WritePart(ctx, store, PartID{Pipeline: "p", Checkpoint: id, Attempt: 1, Worker: "w", Logged: true, VolumeBits: volumeBits},
					[]OperatorSnapshot{{Operator: "sink", Groups: AllGroups(), Items: []Item{{Kind: KindRetained, Key: "output", Data: data}}}})
				check(err)
				m, err := BuildManifest(prev, Meta{Pipeline: "p", Checkpoint: id, Attempt: 1, Kind: Checkpoint}, []*Part{p})
				check(err)
				digest, _, err := WriteLoggedManifest(ctx, store, m)
				check(err)
				m, err = ReadManifest(ctx, store, blob.LogName(m.Name(digest)), digest)
				check(err)
				return m
			}
			fold := func(m, base *Manifest) *Manifest {
				folded, err := Fold(ctx, store, m, base, volumeBits)
				check(err)
				_, _, err = WriteManifest(ctx, store, folded)
				check(err)
				return folded
			}
			older := commit(commit(nil, 1, []byte("header"), make([]byte, size)), 2)
			last := commit(older, 3)
			first, next := fold(older, nil), commit(last, 4)
			next.UseFolded(first)
			_, err := Sweep(ctx, store, Roots{Pipeline: "p", Newest: 3, Kept: []*Manifest{last, fold(last, first)}})
			check(err)
			check(Verify(ctx, store, next))
		}
	}
}
