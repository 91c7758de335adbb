package worker

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAJobWithoutCheckpointsWaitsForBoundedBroadcastInputs(t *testing.T) {
	g := &jobgraph.Graph{Edges: []jobgraph.Edge{
		{From: 0, To: 2}, {From: 1, To: 3}, {From: 2, To: 3, Input: 1, Partitioning: jobgraph.Broadcast, Schema: udf.ChangeSchema.String()},
	}}
	inputs := [][]jobgraph.Port{2: {{Operator: -1}}, 3: {{Operator: -1}, {Operator: -1, Output: 1}}}
	for i, id := range []string{"rules", "payments", "keeper", "judge"} {
		g.Stages = append(g.Stages, jobgraph.Stage{ID: jobgraph.StageID(i), Operators: []jobgraph.Operator{{ID: id, Upstream: inputs[i]}}})
	}
	for endless, want := range map[string]bool{"payments": true, "rules": false} {
		s := Start{Graph: g, Ephemeral: true, EndlessSources: []string{endless}}
		if got := s.broadcastLoaders()["keeper"]; got != want {
			t.Errorf("with endless %s, the function waits: %t, want %t", endless, got, want)
		}
	}
}
