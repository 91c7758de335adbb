package planner

import (
	"slices"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/engine/operator/transform/unnest"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// forwardsRetractions reports whether a source reads a partitioned changelog without a key, whose retractions reach the key of
// a sink unchecked. A retraction that overtook its row would leave that row in the sink.
func (l *logical) forwardsRetractions(source *node, kind string, options map[string]any) bool {
	format, _ := options["format"].(string)
	spec, _ := connectors.SourceSpec(kind)
	if !spec.Has(formatoptions.UnorderedKeys.Name) || source.source.Key.Value != "" || !formats.TellsChanges(format) || options[formatoptions.UnorderedKeys.Name] == true {
		return false
	}
	seen := map[*node]bool{}
	var forwards func(port) bool
	forwards = func(p port) bool {
		n := p.node
		if n == source || seen[n] {
			return n == source
		}
		seen[n] = true
		return slices.Contains([]string{calc.Kind, project.Kind, union.Kind, unnest.Kind}, n.Kind) && p.isChangelog() && slices.ContainsFunc(n.inputs, forwards)
	}
	return slices.ContainsFunc(l.nodes, func(n *node) bool { return n.ordersUpserts && forwards(n.inputs[0]) })
}
