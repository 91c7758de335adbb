package jobgraph

import "testing"

func TestParallelPaths(t *testing.T) {
	hash := func(from, to StageID, input int) Edge {
		return Edge{From: from, To: to, Input: input, Partitioning: Hash}
	}
	forward := func(from, to StageID) Edge { return Edge{From: from, To: to, Partitioning: Forward} }
	for _, c := range []struct {
		name        string
		parallelism int
		edges       []Edge // to stage 3
		want        bool
	}{
		{"one shuffle", 2, []Edge{forward(0, 1), hash(1, 2, 0), forward(2, 3)}, false},
		{"two shuffles", 2, []Edge{hash(0, 1, 0), forward(1, 2), hash(2, 3, 0)}, true},
		{"two shuffles of single tasks", 1, []Edge{hash(0, 1, 0), hash(1, 3, 0)}, false},
		{"two sources", 2, []Edge{hash(0, 3, 0), hash(1, 3, 1)}, false},
		{"a self-join", 1, []Edge{hash(0, 3, 0), hash(0, 3, 1)}, true},
		{"two branches", 1, []Edge{forward(0, 1), hash(1, 3, 0), hash(0, 3, 1)}, true},
		{"a feedback edge", 2, []Edge{hash(0, 3, 0), {From: 3, To: 3, Input: 1, Partitioning: Hash, Feedback: true}}, false},
	} {
		g := &Graph{Edges: c.edges}
		for id := range StageID(4) {
			var ports []Port
			for input := range g.Inputs(id) {
				ports = append(ports, Port{Operator: -1, Output: input})
			}
			chain := []Operator{{Upstream: ports}, {Upstream: []Port{{Operator: 0}}}}
			g.Stages = append(g.Stages, Stage{ID: id, Parallelism: c.parallelism, Operators: chain})
		}
		if got := g.HasParallelPaths(3, 1); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
