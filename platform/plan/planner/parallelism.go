package planner

import "github.com/weirstream/weir/platform/engine/operator/transform/rowkind"

// steady chooses a parallelism at which a node's result is correct, unless the file sets one.
//
// A retraction must follow the row that it retracts, which rebalancing would not preserve. An operator that reads a
// changelog without a key therefore runs in the tasks of its input, or in one task if its inputs differ in parallelism.
func (n *node) steady() {
	for _, in := range n.inputs {
		n.encodesChanges = n.encodesChanges || in.node != nil && len(n.Key) == 0 && (in.node.encodesChanges || n.Kind == rowkind.Kind && in.isChangelog())
	}
	own := n.operator != nil && n.operator.Parallelism > 0 || n.sink != nil && (n.sink.Parallelism > 0 || n.sink.Key.Value != "")
	if own || len(n.Key) > 0 || n.parallelism == 1 {
		return
	}
	changes, width, alone := n.encodesChanges, 0, len(n.inputs) > 0
	for i, in := range n.inputs {
		if in.node == nil {
			return // the problem has been reported
		}
		changes = changes || in.node.Outputs[in.output].Changelog
		alone = alone && in.node.alone
		if i > 0 && in.node.parallelism != width {
			width = 1
			continue
		}
		width = in.node.parallelism
	}
	if n.alone = alone && width == 1; changes || n.alone {
		n.parallelism = width
	}
}
