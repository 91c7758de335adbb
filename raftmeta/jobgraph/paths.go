package jobgraph

// HasParallelPaths reports whether the output of one upstream task can reach an operator by several paths: through two
// branches of the graph, or through the parallel tasks between two shuffles. Elements on different paths can overtake
// each other. The operator is given by its stage and its index there.
func (g *Graph) HasParallelPaths(stage StageID, operator int) bool {
	type node struct {
		stage    StageID
		operator int
	}
	seen := map[node]bool{}
	// gathered is set if several tasks of n send to one task downstream.
	var visit func(n node, gathered bool) bool
	visit = func(n node, gathered bool) bool {
		if seen[n] {
			return true
		}
		seen[n] = true
		for _, port := range g.Stages[n.stage].Operators[n.operator].Upstream {
			if port.Operator >= 0 {
				if visit(node{n.stage, port.Operator}, gathered) {
					return true
				}
				continue
			}
			for _, e := range g.Edges {
				if e.To != n.stage || e.Input != port.Output || e.Feedback || e.Durable {
					continue
				}
				shuffle := e.Partitioning != Forward
				if shuffle && gathered || visit(node{e.From, e.Operator}, gathered || shuffle && g.Stages[e.From].Parallelism > 1) {
					return true
				}
			}
		}
		return false
	}
	return visit(node{stage, operator}, false)
}
