package legacy

import (
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// SparseViews returns the views of a graph, which can be nil, whose global aggregate has no row while its input is empty.
// They stay that way, because an aggregate with such a row cannot continue from their state.
func SparseViews(g *jobgraph.Graph) (names []string) {
	if g == nil {
		return nil
	}
	for _, n := range physical.LoadPlan(g).Nodes {
		v := physical.As[view.Config](n.Stored)
		for from := n; v != nil && len(from.Producers) == 1; {
			from = from.Producers[0].Node
			if c := physical.As[groupagg.Config](from.Stored); c != nil && c.Hidden > 0 && !c.Always {
				names = append(names, v.Name)
			}
			if registry.Of(from.Stored.Kind).CombinesRows {
				break
			}
		}
	}
	return names
}
