package catalog

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestDiffMatchesAComparisonOfMaps(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var current tree[int]
	for range 500 {
		earlier := current
		for range 1 << rng.IntN(9) {
			if key := fmt.Sprint(rng.IntN(400)); rng.IntN(3) == 0 {
				current = current.without(key)
			} else {
				current = current.with(key, 1+rng.IntN(3))
			}
		}
		before, after := maps.Collect(earlier.from("")), maps.Collect(current.from(""))
		for _, prefix := range []string{"", "1", "39", "x"} {
			var got, want []string
			for i := range 400 {
				if key := fmt.Sprint(i); strings.HasPrefix(key, prefix) && before[key] != after[key] {
					want = append(want, fmt.Sprint(key, ":", before[key], after[key]))
				}
			}
			diff(earlier.root, current.root, prefix, func(key string, before, after int) bool {
				got = append(got, fmt.Sprint(key, ":", before, after))
				return true
			})
			slices.Sort(got)
			if slices.Sort(want); !slices.Equal(got, want) {
				t.Fatalf("prefix %q: got %v, want %v", prefix, got, want)
			}
		}
	}
}

func TestChangesAndSelectionsMatchAFullScan(t *testing.T) {
	hasTasks := func(p *Pipeline) bool { return p.Job.State.HasTasks() }
	selected := 0
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 7))
		var selection Selection
		var since *State
		state, known := New(), map[string]*Pipeline{}
		for at := range int64(600) {
			if state, _, _ = state.Apply(randomCommand(rng, state, at+1)); rng.IntN(5) > 0 {
				continue
			}
			before := maps.Clone(known)
			for uid := range state.ChangedPipelines(since, "") {
				p, exists := state.Pipeline(uid)
				if p == before[uid] {
					t.Fatalf("seed %d: pipeline %s has not changed", seed, uid)
				}
				if known[uid] = p; !exists {
					delete(known, uid)
				}
			}
			if since = state; !maps.Equal(known, maps.Collect(state.pipelines.from(""))) {
				t.Fatalf("seed %d: a change is missing after %d commands", seed, at+1)
			}
			want := slices.DeleteFunc(slices.Collect(state.Pipelines("")), func(p *Pipeline) bool { return !hasTasks(p) })
			if got := slices.Collect(selection.Update(state, hasTasks)); !slices.Equal(got, want) {
				t.Fatalf("seed %d: selected %v, want %v", seed, got, want)
			}
			selected += len(want)
		}
	}
	if selected == 0 {
		t.Fatal("no pipeline had tasks")
	}
}

func TestASelectionVisitsOnlyChangedPipelines(t *testing.T) {
	state := New()
	for i := range 1000 {
		state.keep(&Pipeline{UID: fmt.Sprint("p", i), Namespace: DefaultNamespace, Name: fmt.Sprint(i)})
	}
	var selection Selection
	var visited []string
	visit := func(p *Pipeline) bool {
		visited = append(visited, p.UID)
		return false
	}
	selection.Update(state, visit)
	visited = nil
	state.keep(&Pipeline{UID: "p500", Namespace: DefaultNamespace, Name: "500"})
	if selection.Update(state, visit); !slices.Equal(visited, []string{"p500"}) {
		t.Errorf("visited %v, want only p500", visited)
	}
}
