package frontend

import (
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// plainWorld is a catalog in which every topic and secret exists.
type plainWorld struct{}

func (plainWorld) Module(string) (planner.Module, bool) { return planner.Module{}, false }
func (plainWorld) ModuleNames() []string                { return nil }
func (plainWorld) TopicNames() []string                 { return nil }
func (plainWorld) HasSecret(string) bool                { return true }
func (plainWorld) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Name: name}.Normalize(), true
}

// revisedWorld also has a previous revision of the pipeline, as on a server.
type revisedWorld struct {
	plainWorld
	before *jobgraph.Graph
}

func (w revisedWorld) Before() *jobgraph.Graph { return w.before }

// Planning an unchanged script again keeps its job graph.
func TestEverySQLCaseContinuesItsOwnState(t *testing.T) {
	cases, err := filepath.Glob("../sqlfile/testdata/cases/*/*.case")
	if err != nil {
		t.Fatal(err)
	}
	planned := 0
	for _, name := range cases {
		script, problems := sqlfile.Parse("p", string(scriptOf(t, name)), nil)
		if len(problems) > 0 || len(script.File.Sources) == 0 {
			continue
		}
		plain, problems := planner.Make(script.File, plainWorld{})
		if len(problems) > 0 {
			continue
		}
		planned++
		var before *jobgraph.Graph
		want, _ := plain.Graph.Digest()
		for revision := 1; revision <= 2; revision++ {
			p, problems := planner.Make(script.File, revisedWorld{before: before})
			if len(problems) > 0 {
				t.Fatalf("%s: %v", name, problems)
			}
			got, _ := p.Graph.Digest()
			if got != want && revision > 1 {
				t.Errorf("%s: revision %d has another job graph", name, revision)
			}
			before, want = p.Graph, got
		}
	}
	if planned < 500 {
		t.Errorf("only %d scripts were planned", planned)
	}
}
