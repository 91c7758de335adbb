package frontend

import (
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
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

// Planning an unchanged script again keeps its job graph. In version 1, that is the graph of a planner without identity.
func TestEverySQLCaseContinuesItsOwnState(t *testing.T) {
	cases, err := filepath.Glob("../sqlfile/testdata/cases/*/*.case")
	if err != nil {
		t.Fatal(err)
	}
	planned := 0
	for i, name := range cases {
		for version := planversion.V1; version <= planversion.Latest; version++ {
			if (i+int(version))%testseed.Size(3, 1) != 0 { // at the quick size, the cases take turns with the versions
				continue
			}
			script, problems := sqlfile.ParseVersion("p", string(scriptOf(t, name)), nil, version)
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
					t.Fatalf("%s, version %d: %v", name, version, problems)
				}
				got, _ := p.Graph.Digest()
				if got != want && (revision > 1 || p.Graph.PlanVersion == 0) {
					t.Errorf("%s, version %d: revision %d has another job graph", name, version, revision)
				}
				before, want = p.Graph, got
			}
		}
	}
	if planned < 500 {
		t.Errorf("only %d scripts were planned", planned)
	}
}
