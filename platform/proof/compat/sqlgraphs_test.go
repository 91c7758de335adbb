package compat

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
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
	eachSQLRelease(t, func(t *testing.T, r *release) {
		text, err := os.ReadFile(r.sqlGraphs)
		if err != nil {
			t.Fatal(err)
		}
		var queries []struct{ Name, SQL, Graph string }
		if err := json.Unmarshal(text, &queries); err != nil {
			t.Fatal(err)
		}
		if len(queries) < 1500 {
			t.Fatalf("the release planned only %d queries", len(queries))
		}
		for _, q := range queries {
			t.Run(q.Name, func(t *testing.T) {
				script, problems := sqlfile.ParseVersion("test", q.SQL, nil, planversion.V1)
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
