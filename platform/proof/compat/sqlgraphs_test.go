package compat

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

var listRoutes = flag.Bool("routes", false, "migrate all recorded job graphs, and list each graph that is not recompiled")

// graphStride selects the share of the SQL graphs that a short run migrates. It is coprime to the number of variants.
const graphStride = 11

// sqlWorld is a catalog in which every topic and secret exists. It matches the one in testdata/sqlgraphs.go.txt.
type sqlWorld struct{}

func (sqlWorld) Module(string) (planner.Module, bool) { return planner.Module{}, false }
func (sqlWorld) ModuleNames() []string                { return nil }
func (sqlWorld) TopicNames() []string                 { return nil }
func (sqlWorld) HasSecret(string) bool                { return true }
func (sqlWorld) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Name: name}.Normalize(), true
}

// routeCounts counts the job graphs of a release by route.
type routeCounts map[migrate.Route]int

// add requires a plan that keeps all state and results at any parallelism, unless the graph has a known wrong result.
func (counts routeCounts) add(t *testing.T, w planner.World, name string, text []byte, encoded string) {
	t.Helper()
	g, err := migrate.DecodeGraph([]byte(encoded))
	if err != nil {
		t.Errorf("%s: %v", name, err)
		return
	}
	p := deploy.Preview{World: w, Graph: g, ModuleName: func(string) string { return "" }}
	text = migrate.Text(text)
	choice, err := p.Choose(text, compile)
	counts[choice.Route]++
	if *listRoutes && choice.Route != migrate.Recompile {
		t.Logf("%s: %s: %v", choice.Route, name, choice.Reason)
	}
	switch {
	case err != nil:
		t.Errorf("%s: %v", name, err)
	case choice.Plan != nil:
		if err := rescales(p, choice); err != nil {
			t.Errorf("%s, route %s: %v", name, choice.Route, err)
		}
	case migrate.Faults(g) == nil:
		t.Errorf("%s has no plan: %v", name, choice.Reason)
	}
}

// compile also accepts a script with a SELECT, which most recorded ones are.
func compile(source *frontend.Script, meter *budget.Meter, defaults map[string]string) (*pipelinespec.Pipeline, []pipelinespec.Problem, error) {
	if !source.IsSQL() {
		return source.Compile(meter, defaults)
	}
	script, problems, err := sqlfile.Compile(budget.New(context.Background(), nil), sqlfile.Request{Name: "test", SQL: source.SQL, Defaults: defaults})
	if len(problems) > 0 || err != nil {
		return nil, problems, err
	}
	return script.File, nil, nil
}

// rescales places a plan with three tasks, after the graph that replaces the stored one.
func rescales(p deploy.Preview, choice migrate.Choice) error {
	g, err := p.Place(choice.Plan, nil)
	if err != nil {
		return err
	}
	encoded, err := jobgraph.Encode(g)
	if err == nil {
		p.Graph, err = jobgraph.Decode(encoded)
	}
	if err != nil {
		return err
	}
	wide := *choice.Plan
	wide.Parallelism = 3
	if _, err = p.Place(&wide, nil); err != nil {
		return fmt.Errorf("with three tasks: %w", err)
	}
	return nil
}

func (counts routeCounts) String() string {
	var parts []string
	for _, route := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s %d", route, counts[route]))
	}
	return strings.Join(parts, ", ")
}

func TestReleasedSQLGraphsMigrate(t *testing.T) {
	eachCommit(t, releasedCommits(t)[1:], func(t *testing.T, commit string) {
		var queries []struct{ Name, SQL, Graph string }
		readGraphs(t, commit, "sqlgraphs.json", &queries)
		if len(queries) < 1500 {
			t.Fatalf("the release planned only %d queries", len(queries))
		}
		counts, first := routeCounts{}, int(testseed.Next(t)%graphStride)
		for i, q := range queries {
			if *listRoutes || i%graphStride == first {
				counts.add(t, sqlWorld{}, q.Name, frontend.Named([]byte(q.SQL), "test"), q.Graph)
			}
		}
		t.Log(counts)
		if wrong := counts[migrate.Stop] + counts[migrate.Backfill]; *listRoutes && wrong*25 > len(queries) {
			t.Errorf("%d of %d pipelines would not continue", wrong, len(queries))
		}
	})
}
