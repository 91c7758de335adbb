package compat

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// sqlWorld is a catalog in which every topic and secret exists. It matches the one in testdata/sqlgraphs.go.txt.
type sqlWorld struct{}

func (sqlWorld) Module(string) (planner.Module, bool) { return planner.Module{}, false }
func (sqlWorld) ModuleNames() []string                { return nil }
func (sqlWorld) TopicNames() []string                 { return nil }
func (sqlWorld) HasSecret(string) bool                { return true }
func (sqlWorld) Renewed() bool                        { return true }
func (sqlWorld) Topic(name string) (jetstream.Topic, bool) {
	return jetstream.Topic{Name: name}.Normalize(), true
}

// The ID of a SQL operator is a hash of its configuration, so a different job graph discards the state of running queries.
func TestReleasedSQLCasesKeepTheirJobGraphs(t *testing.T) {
	eachCommit(t, releasedCommits(t)[1:], func(t *testing.T, commit string) {
		var queries []struct{ Name, SQL, Graph string }
		readGraphs(t, commit, "sqlgraphs.json", &queries)
		if len(queries) < 1500 {
			t.Fatalf("the release planned only %d queries", len(queries))
		}
		for _, q := range queries {
			t.Run(q.Name, func(t *testing.T) {
				var graph jobgraph.Graph
				if err := json.Unmarshal([]byte(q.Graph), &graph); err != nil {
					t.Fatal(err)
				}
				script, problems := sqlfile.ParseVersion("test", q.SQL, nil, planversion.Of(&graph))
				if len(problems) > 0 {
					t.Fatalf("the script is rejected: %v", problems)
				}
				plan, problems := planner.Make(script.File, sqlWorld{})
				if len(problems) > 0 {
					t.Fatalf("the script is rejected: %v", problems)
				}
				sameGraph(t, plan.Graph, q.Graph)
			})
		}
	})
}
