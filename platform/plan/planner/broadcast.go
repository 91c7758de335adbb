package planner

import (
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// broadcastPrefix starts the IDs of operators that handle a function's broadcast inputs.
const broadcastPrefix = "broadcast."

// broadcast inserts a single-task operator before a function. It merges the broadcast inputs, so that their rows have
// one order, and the function reads its output.
func (l *logical) broadcast(n *node) {
	plain := n.function.PlainInputs()
	k := &node{
		name: broadcastPrefix + n.name, pos: n.pos, operator: n.operator, module: n.module, function: n.function, keeps: true, parallelism: 1,
		inputs: n.inputs[plain:], letters: n.letters, done: true,
	}
	k.Outputs = []native.Stream{{Schema: udf.ChangeSchema}}
	l.nodes = append(l.nodes, k)
	n.inputs = append(n.inputs[:plain:plain], port{node: k})
	if n.Key != nil {
		n.Key = append(n.Key[:plain:plain], nil)
	}
}

// broadcastStates returns a function's broadcast states for the job graph.
func broadcastStates(f *manifest.Function) []jobgraph.State {
	out := statesOf(f.BroadcastState)
	for i := range out {
		out[i].Kind = jobgraph.BroadcastState
	}
	return out
}
