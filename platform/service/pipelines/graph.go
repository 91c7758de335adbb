package pipelines

import (
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// chained is what an edge within a stage is called: no row leaves its task.
const chained = "chained"

// Operators describes a graph by its operators, stages dissolved: what feeds each
// of them, and how rows get there. They stand in the graph's own order.
func Operators(g *jobgraph.Graph) []*weirv1.GraphOperator {
	var out []*weirv1.GraphOperator
	for i := range g.Stages {
		stage := &g.Stages[i]
		for k := range stage.Operators {
			op := &stage.Operators[k]
			node := &weirv1.GraphOperator{
				Operator: op.ID, Kind: op.Public().Kind, Stage: uint32(stage.ID), Parallelism: uint32(stage.Parallelism), Topic: TopicOf(op),
				Config: string(op.Public().Config), Label: planner.Label(op), Line: uint32(op.Line), StateBound: string(registry.StateBoundIn(g, stage, op)),
				DependsOn: registry.ExternalDependencies(op),
			}
			if len(op.Outputs) > 0 {
				node.Columns = op.Outputs[0]
			}
			for _, s := range op.State {
				node.State = append(node.State, s.Name)
			}
			for _, port := range op.Upstream {
				if port.Operator >= 0 {
					node.Inputs = append(node.Inputs, &weirv1.GraphInput{Operator: stage.Operators[port.Operator].ID, Partitioning: chained})
					continue
				}
				for e := range g.Edges {
					if edge := &g.Edges[e]; edge.To == stage.ID && edge.Input == port.Output {
						node.Inputs = append(node.Inputs, &weirv1.GraphInput{
							Operator:     g.Stages[edge.From].Operators[edge.Operator].ID,
							Partitioning: string(edge.Partitioning), Key: edge.Key, Feedback: edge.Feedback,
						})
					}
				}
			}
			out = append(out, node)
		}
	}
	return out
}
