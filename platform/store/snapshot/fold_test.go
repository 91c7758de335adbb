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
