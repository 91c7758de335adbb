package planner

import (
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Label is physical.Label.
func Label(o *jobgraph.Operator) string { return physical.Label(o) }

// IsGeneratedID is physical.IsGeneratedID.
func IsGeneratedID(id string) bool { return physical.IsGeneratedID(id) }

// Title is physical.Title.
func Title(o *jobgraph.Operator) string { return physical.Title(o) }

// label stores the label and the line of an operator.
func (p *placer) label(n *node, o *jobgraph.Operator) {
	if !p.file.SQL {
		return
	}
	switch o.Line = n.line; {
	case n.source != nil:
		o.Label = registry.TruncateLabel("source " + n.source.Name.Value)
	case n.sink != nil:
		o.Label = registry.TruncateLabel("sink " + n.name)
	default:
		o.Label = registry.Label(o)
	}
}
