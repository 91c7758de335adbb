package registry

import (
	"testing"

	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestOnlyOperatorsOnOnePathFeedEachOther(t *testing.T) {
	head, chained := []jobgraph.Port{{Operator: -1}}, []jobgraph.Port{{Operator: 0}}
	g := &jobgraph.Graph{
		Stages: []jobgraph.Stage{
			{ID: 0, Operators: []jobgraph.Operator{{ID: "join", Upstream: head}}},
			{ID: 1, Operators: []jobgraph.Operator{{ID: "window", Upstream: head}, {ID: "calc", Upstream: chained}}},
			{ID: 2, Operators: []jobgraph.Operator{{ID: "other", Upstream: head}}},
		},
		Edges: []jobgraph.Edge{{From: 1, Operator: 1, To: 0}},
	}
	if !feedsAnother(g, []string{"window", "join"}) || feedsAnother(g, []string{"window", "other"}) {
		t.Error("only the window feeds the join")
	}
}
