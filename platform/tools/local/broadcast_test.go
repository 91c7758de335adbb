package local

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestOnlyABroadcastSourceMustBeBounded(t *testing.T) {
	g := &jobgraph.Graph{Edges: []jobgraph.Edge{
		{From: 0, To: 2}, {From: 1, To: 3}, {From: 2, To: 3, Input: 1, Partitioning: jobgraph.Broadcast, Schema: udf.ChangeSchema.String()},
	}}
	for i, id := range []string{"rules", "payments", "keeper", "judge"} {
		g.Stages = append(g.Stages, jobgraph.Stage{ID: jobgraph.StageID(i), Operators: []jobgraph.Operator{{ID: id}}})
	}
	for endless, accepted := range map[string]bool{"payments": true, "rules": false} {
		if err := checkBroadcastInputs(g, []string{endless}); (err == nil) != accepted {
			t.Errorf("with endless %s: %v", endless, err)
		}
	}
}
