package epoch

import (
	"maps"
	"slices"
)

// Graph maps each pipeline to the pipelines whose views it reads, sorted and without duplicates.
type Graph map[string][]string

// Equal reports whether two graphs have the same pipelines and edges.
func (g Graph) Equal(other Graph) bool { return maps.EqualFunc(g, other, slices.Equal) }

// Groups partitions pipelines so that those with a common ancestor, or with a path between them, are together.
func (g Graph) Groups(pipelines []string) (groups [][]string) {
	parent := map[string]string{} // a union-find forest
	var root func(string) string
	root = func(p string) string {
		if parent[p] != p {
			parent[p] = root(parent[p])
		}
		return parent[p]
	}
	all, _ := g.closure(pipelines)
	for _, p := range all {
		parent[p] = p
	}
	for _, p := range all {
		for _, input := range g[p] {
			parent[root(input)] = root(p)
		}
	}
	index := map[string]int{}
	for _, p := range pipelines {
		i, ok := index[root(p)]
		if !ok {
			i, index[root(p)], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], p)
	}
	return groups
}

// Members returns the subgraph that must commit a common epoch for a reader of inputs. It is empty if any checkpoints of
// the inputs are consistent with each other. Pipelines that depend on a cycle have no common epoch, and are omitted.
func (g Graph) Members(inputs []string) Graph {
	members := Graph{}
	for _, group := range g.Groups(inputs) {
		all, cyclic := g.closure(group)
		if len(group) == 1 || cyclic {
			continue
		}
		readers := map[string]int{}
		for _, p := range group {
			readers[p]++
		}
		for _, p := range all {
			for _, input := range g[p] {
				readers[input]++
			}
		}
		for _, p := range all {
			aligned := slices.DeleteFunc(slices.Clone(g[p]), func(input string) bool { return !members.has(input) })
			if len(aligned) > 0 || readers[p] > 1 {
				members[p] = aligned
			}
		}
	}
	return members
}

func (g Graph) has(p string) bool {
	_, ok := g[p]
	return ok
}

// closure returns pipelines and their ancestors, each after its inputs.
func (g Graph) closure(pipelines []string) (sorted []string, cyclic bool) {
	finished := map[string]bool{}
	var visit func(string)
	visit = func(p string) {
		if done, seen := finished[p]; seen {
			cyclic = cyclic || !done
			return
		}
		finished[p] = false
		for _, input := range g[p] {
			visit(input)
		}
		finished[p], sorted = true, append(sorted, p)
	}
	for _, p := range pipelines {
		visit(p)
	}
	return sorted, cyclic
}
