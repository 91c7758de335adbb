package planner

// steady gives a node the number of tasks at which its result is right, where the file leaves that to Weir.
//
// Rows that take back earlier ones must come after them. Dealt out to several tasks they would not, so who
// reads them without a key runs where they are made, or in one task if they come from stages of different width.
func (n *node) steady() {
	own := n.operator != nil && n.operator.Parallelism > 0 || n.sink != nil && (n.sink.Parallelism > 0 || n.sink.Key.Value != "")
	if own || len(n.Key) > 0 || n.parallelism == 1 {
		return
	}
	changes, width, alone := false, 0, len(n.inputs) > 0
	for i, in := range n.inputs {
		if in.node == nil {
			return // a problem that is known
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
