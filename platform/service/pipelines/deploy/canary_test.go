package deploy

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// counting returns a graph with one Wasm function.
func counting(module, config string) *jobgraph.Graph {
	b, err := json.Marshal(udf.Config{Module: module, Function: "count", Config: json.RawMessage(config)})
	if err != nil {
		panic(err)
	}
	return &jobgraph.Graph{Version: 1, Stages: []jobgraph.Stage{{Name: "count", Parallelism: 1, Operators: []jobgraph.Operator{{ID: "count", Kind: udf.Kind, Config: b}}}}}
}

func tried(t *testing.T, now, was *jobgraph.Graph, share int) *jobgraph.Graph {
	t.Helper()
	if err := setCanary(&now.Stages[0].Operators[0], &udf.Canary{Share: share, Others: *physical.As[udf.Config](&was.Stages[0].Operators[0])}); err != nil {
		t.Fatal(err)
	}
	return now
}

func TestADiffShowsWhichKeysRunWhichCode(t *testing.T) {
	old, fresh := func() *jobgraph.Graph { return counting("old", `{"by":1}`) }, func() *jobgraph.Graph { return counting("new", `{"by":2}`) }
	third := counting("third", `{"by":1}`)
	for _, c := range []struct {
		name     string
		from, to *jobgraph.Graph
		want     string
	}{
		{"it begins", old(), tried(t, fresh(), old(), 500), "for 5% of the keys, config.by changed from 1 to 2; module changed from old to new"},
		{"it grows", tried(t, fresh(), old(), 500), tried(t, fresh(), old(), 2550), "canary share changes from 5% to 25.5% of the keys"},
		{"another takes its place", tried(t, fresh(), old(), 500), tried(t, counting("third", `{"by":1}`), old(), 500), "for 5% of the keys, module changed from old to third"},
		{"all get it", tried(t, fresh(), old(), 500), fresh(), "the canary for 5% of the keys is promoted to all keys"},
		{"it goes", tried(t, fresh(), old(), 500), old(), "the 5% of the keys return from the canary to the stable code"},
		{"all get something else", tried(t, fresh(), old(), 500), third, "module changed from old to third"},
	} {
		if got := graphLines(c.from, c.to); len(got) != 1 || !strings.HasSuffix(got[0], ": "+c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// A rescale is planned from the file, which does not contain the code of the other keys.
func TestACanaryIsKeptWhereOnlyTheParallelismChanges(t *testing.T) {
	a, b := catalog.Digest{1}, catalog.Digest{2}
	runs := tried(t, counting(b.String(), `{}`), counting(a.String(), `{}`), 500)
	old := &catalog.Pipeline{Current: catalog.Revision{Canary: 500, Modules: []catalog.Digest{b, a}}}
	p := &plan{definition: &definition{baseline: baseline{old: old}, retained: &old.Current, same: runs}, modules: []catalog.Digest{b}}
	p.Plan = &planner.Plan{Graph: counting(b.String(), `{}`)}
	if err := p.keepCanary(); err != nil {
		t.Fatal(err)
	}
	if why := jobgraph.Unlike(runs, p.Graph, nil); why != "" || !slices.Equal(p.modules, []catalog.Digest{b, a}) {
		t.Errorf("%s; modules %v", why, p.modules)
	}
	under, err := withoutCanary(runs)
	if err != nil {
		t.Fatal(err)
	}
	if why := jobgraph.Unlike(under, counting(a.String(), `{}`), nil); why != "" {
		t.Errorf("without it: %s", why)
	}
	if onlyOthers(runs, b) || !onlyOthers(runs, a) {
		t.Error("the module of the other keys is not told from that of the canary")
	}
}
