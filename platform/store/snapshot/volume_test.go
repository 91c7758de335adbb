package snapshot

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
)

type keyList []string

func (c *keyList) Load(e state.Entry) error {
	*c = append(*c, string(e.Key))
	return nil
}

func TestNoObjectIsLargerThanAVolume(t *testing.T) {
	const bits = 12
	ctx, store, all := t.Context(), memblob.New(memblob.Options{}), values(5000, 50)
	var m *Manifest
	commit := func(id uint64, p *Part, err error) {
		t.Helper()
		if err == nil {
			m, err = BuildManifest(m, Meta{Pipeline: "p", Checkpoint: id, Attempt: 1, Kind: Checkpoint}, []*Part{p})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	id := PartID{Pipeline: "p", Attempt: 1, Worker: "w", VolumeBits: bits}
	for id.Checkpoint = 1; id.Checkpoint <= mergeAt; id.Checkpoint++ {
		p, err := WritePart(ctx, store, id, []OperatorSnapshot{{Operator: "op", Groups: AllGroups(), Keyed: all}})
		commit(id.Checkpoint, p, err)
	}
	p, err := RunMerge(ctx, store, id, PlanMerge(m))
	commit(id.Checkpoint, p, err)
	if _, err := Sweep(ctx, store, Roots{Pipeline: "p", Newest: id.Checkpoint, Kept: []*Manifest{m}}); err != nil {
		t.Fatal(err)
	}
	var names []string
	for info, err := range store.List(ctx, "p/") {
		if err != nil || info.SizeBytes > 1<<bits {
			t.Fatalf("%+v, %v", info, err)
		}
		names = append(names, info.Name)
	}
	if len(names) < 3 || !slices.Equal(names, m.Objects()) || m.LiveSegments() != 1 {
		t.Fatalf("%d segments in objects %v; the manifest names %v", m.LiveSegments(), names, m.Objects())
	}
	for _, g := range []Groups{AllGroups(), {100, 103}, {255, 255}} {
		var got, want keyList
		for _, e := range all {
			if first, last := g.Hashes(); e.Hash >= first && e.Hash <= last {
				want = append(want, string(e.Key))
			}
		}
		if err := Restore(ctx, store, m, "op", g, &got); err != nil || !slices.Equal(got, want) {
			t.Errorf("key groups %s: %d keys, want %d: %v", g, len(got), len(want), err)
		}
	}
}
