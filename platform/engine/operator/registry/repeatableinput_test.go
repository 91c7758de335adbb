package registry

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestRepeatableInputs(t *testing.T) {
	for _, c := range []struct {
		connector, between string
		edge               jobgraph.Partitioning
		want               bool
	}{
		{"topic", "calc", jobgraph.Forward, true},
		{"topic", "calc", jobgraph.Rebalance, false},
		{"topic", "udf", jobgraph.Forward, false},
		{"mqtt", "calc", jobgraph.Forward, false},
	} {
		g, in := &jobgraph.Graph{Edges: []jobgraph.Edge{{From: 0, To: 1, Partitioning: c.edge}, {From: 1, To: 2, Partitioning: jobgraph.Hash}}}, []jobgraph.Port{{Operator: -1}}
		for i, o := range []jobgraph.Operator{
			{Kind: "source", Config: json.RawMessage(`{"connector":"` + c.connector + `"}`)}, {Kind: c.between, Upstream: in}, {ID: "call", Kind: "await_calc", Upstream: in},
		} {
			g.Stages = append(g.Stages, jobgraph.Stage{ID: jobgraph.StageID(i), Parallelism: 2, Operators: []jobgraph.Operator{o}})
		}
		if got := RepeatableInputs(g)["call"]; got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
