package deadletters

import (
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/runtime/audience"
	"github.com/weirstream/weir/platform/plan/lineage"
)

// renamedSinks returns the sinks that continue the destination of a skipped sink under another ID.
func renamedSinks(then, now *audience.Graph, skip []string) (ids []string) {
	destinations := map[string]bool{}
	for _, id := range skip {
		if o := then.Operators[id]; o.Kind == sink.Kind && now.Operators[id] == nil {
			destinations[lineage.ConnectorOf(o).Location()] = true
		}
	}
	for id, o := range now.Operators {
		if o.Kind == sink.Kind && then.Operators[id] == nil && destinations[lineage.ConnectorOf(o).Location()] {
			ids = append(ids, id)
		}
	}
	return ids
}
