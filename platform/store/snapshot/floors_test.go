package snapshot

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/state"
)

// paneRows are n keys of some key groups, each in panes 5, 15 and 25.
func paneRows(n int, g Groups) (out fixed) {
	first, last := g.Hashes()
	for _, e := range values(n, 0) {
		if e.Hash < first || e.Hash > last {
			continue
		}
		for _, pane := range []int64{5, 15, 25} {
			e.State, e.Sub = state.PaneState("w"), state.AppendPaneSub(nil, pane)
			out = append(out, e)
		}
	}
	return out
}

type loadedPanes map[string]int // by key and pane

func (l loadedPanes) Load(e state.Entry) error {
	pane, err := state.ParsePaneSub(e.Sub)
	l[fmt.Sprint(string(e.Key), " ", pane)]++
	return err
}

func TestPanesBelowTheFloorOfTheTaskThatWroteThemAreGone(t *testing.T) {
	ctx := t.Context()
	halves := []Groups{{0, 127}, {128, 255}}
	floors := []int64{10, 20}
	store := memblob.New(memblob.Options{})
	var m *Manifest
	for checkpoint := uint64(1); checkpoint <= mergeAt; checkpoint++ {
		var snaps []OperatorSnapshot
		for task, g := range halves {
			snaps = append(snaps, OperatorSnapshot{
				Operator: "op", Task: task, Groups: g, Keyed: paneRows(200, g),
				Items: []Item{PaneFloorItem("w", floors[task], []int64{5, 15, 25}), PaneFloorItem("other", 1000, make([]int64, maxListedPanes+1))},
			})
		}
		p, err := WritePart(ctx, store, PartID{Pipeline: "p", Checkpoint: checkpoint, Attempt: 1, Worker: "w"}, snaps)
		if err != nil {
			t.Fatal(err)
		}
		if m, err = BuildManifest(m, Meta{Pipeline: "p", Checkpoint: checkpoint, Attempt: 1, Kind: Checkpoint}, []*Part{p}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := WriteManifest(ctx, store, m); err != nil {
			t.Fatal(err)
		}
	}
	want := loadedPanes{}
	for task, g := range halves {
		for _, e := range paneRows(200, g) {
			if pane, _ := state.ParsePaneSub(e.Sub); pane >= floors[task] {
				_ = want.Load(e)
			}
		}
	}
	if len(want) == 0 || len(want) == 600 {
		t.Fatalf("%d rows are to be left", len(want))
	}
	check := func(what string, m *Manifest) {
		t.Helper()
		got := loadedPanes{}
		if err := Restore(ctx, store, m, "op", AllGroups(), got); err != nil {
			t.Fatal(err)
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %d rows are restored, want %d", what, len(got), len(want))
		}
		r, err := OpenReader(ctx, store, m, "op", Groups{100, 200}) // across both tasks
		if err != nil {
			t.Fatal(err)
		}
		some := 0
		for group := uint16(100); group <= 200; group++ {
			if err := r.Group(ctx, group, func(e state.Entry) error {
				some++
				if one := (loadedPanes{}); one.Load(e) != nil || want[slices.Collect(maps.Keys(one))[0]] != 1 {
					t.Errorf("%s: read %q of pane %x", what, e.Key, e.Sub)
				}
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		}
		if some == 0 {
			t.Errorf("%s: nothing was read", what)
		}
	}
	check("before merging", m)

	due := PlanMerge(m)
	if len(due) == 0 {
		t.Fatal("no merge is due")
	}
	part, err := RunMerge(ctx, store, PartID{Pipeline: "p", Checkpoint: mergeAt + 1, Attempt: 1, Worker: "merge"}, due)
	if err != nil {
		t.Fatal(err)
	}
	merged := int64(0)
	for _, d := range part.Merged {
		for _, s := range d.Output {
			merged += s.Entries
		}
	}
	if merged != int64(len(want)) {
		t.Errorf("merges wrote %d entries, want %d", merged, len(want))
	}
	if again, err := UnmarshalPart(part.Marshal()); err != nil || !bytes.Equal(again.Marshal(), part.Marshal()) {
		t.Errorf("the merge's part read back: %v", err)
	}
	if m, err = BuildManifest(m, Meta{Pipeline: "p", Checkpoint: mergeAt + 1, Attempt: 1, Kind: Checkpoint}, []*Part{part}); err != nil {
		t.Fatal(err)
	}
	check("after merging", m)
}
