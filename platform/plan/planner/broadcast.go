package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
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

// checkBroadcastSources rejects a function whose other inputs could not wait for the backlog of its broadcast inputs. A function
// that continues from a previous revision has its broadcast state already.
func (l *logical) checkBroadcastSources(g *jobgraph.Graph) (problems []pipelinespec.Problem) {
	_, blocked := registry.BroadcastLoaders(g, func(id string) (restored bool) {
		if r, ok := l.world.(Revised); ok && r.Before() != nil {
			_, _, restored = r.Before().Operator(id)
		}
		return restored
	})
	for _, n := range l.nodes {
		if n.keeps && slices.Contains(blocked, n.id()) {
			problems = append(problems, pipelinespec.Problem{Pos: n.pos,
				Message: fmt.Sprintf("the broadcast input of operator %s shares a source or a CDC connection with rows that must wait for it, so they could be processed with incomplete broadcast state", strings.TrimPrefix(n.name, broadcastPrefix)),
				Hint:    "declare a second source for the broadcast input; for a CDC table, copy it to a topic in another pipeline, and read that topic"})
		}
	}
	return problems
}

// broadcastStates returns a function's broadcast states for the job graph.
func broadcastStates(f *manifest.Function) []jobgraph.State {
	out := statesOf(f.BroadcastState)
	for i := range out {
		out[i].Kind = jobgraph.BroadcastState
	}
	return out
}
