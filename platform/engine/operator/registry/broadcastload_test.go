package registry

import (
	"maps"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestBroadcastLoaders(t *testing.T) {
	for name, c := range map[string]struct {
		rows     jobgraph.StageID
		restored bool
		want     []string
	}{"separate sources": {1, false, []string{"keeper", "rules"}}, "one source": {0, false, nil}, "restored": {1, true, nil}} {
		g := &jobgraph.Graph{Edges: []jobgraph.Edge{
			{From: 0, To: 2}, {From: c.rows, To: 3}, {From: 2, To: 3, Input: 1, Partitioning: jobgraph.Broadcast, Schema: udf.ChangeSchema.String()},
		}}
		for i, id := range []string{"rules", "payments", "keeper", "judge"} {
			g.Stages = append(g.Stages, jobgraph.Stage{ID: jobgraph.StageID(i), Operators: []jobgraph.Operator{{ID: id}}})
		}
		loaders, blocked := BroadcastLoaders(g, func(string) bool { return c.restored })
		if got := slices.Sorted(maps.Keys(loaders)); !slices.Equal(got, c.want) || (blocked != nil) != (name == "one source") {
			t.Errorf("%s: got %v and the blocked operators %v, want %v", name, got, blocked, c.want)
		}
	}
}
