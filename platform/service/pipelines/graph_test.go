package pipelines

import (
	"fmt"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"slices"
	"strings"
	"testing"
)

func TestAGraphIsToldByItsOperators(t *testing.T) {
	g := &jobgraph.Graph{
		Stages: []jobgraph.Stage{
			{ID: 0, Parallelism: 2, Operators: []jobgraph.Operator{
				{ID: "clicks", Kind: "source"},
				{ID: "clean", Kind: "project", Upstream: []jobgraph.Port{{Operator: 0}}},
			}},
			{ID: 1, Parallelism: 3, Operators: []jobgraph.Operator{
				{ID: "count", Kind: "udf", Upstream: []jobgraph.Port{{Operator: -1, Output: 0}, {Operator: -1, Output: 1}}},
			}},
		},
		Edges: []jobgraph.Edge{
			{From: 0, Operator: 1, To: 1, Input: 0, Partitioning: jobgraph.Hash, Key: []string{"user"}},
			{From: 1, Operator: 0, To: 1, Input: 1, Partitioning: jobgraph.Hash, Key: []string{"id"}, Feedback: true},
		},
	}
	var got []string
	for _, o := range Operators(g) {
		line := fmt.Sprintf("%s %s x%d", o.GetOperator(), o.GetKind(), o.GetParallelism())
		for _, i := range o.GetInputs() {
			line += fmt.Sprintf(" <- %s %s%v", i.GetOperator(), i.GetPartitioning(), i.GetKey())
			if i.GetFeedback() {
				line += " feedback"
			}
		}
		got = append(got, line)
	}
	want := []string{
		"clicks source x2",
		"clean project x2 <- clicks chained[]",
		"count udf x3 <- clean hash[user] <- count hash[id] feedback",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
