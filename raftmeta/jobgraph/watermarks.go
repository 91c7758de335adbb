package jobgraph

// ReplicatedWatermarks reports, by input of a stage, whether all tasks that send to the input emit the same watermarks.
// That holds if each of these tasks receives the watermarks of all upstream tasks, as after a shuffle.
func (g *Graph) ReplicatedWatermarks(stage StageID) map[int]bool {
	known := map[StageID]bool{}
	var receivesAll func(StageID) bool
	receivesAll = func(id StageID) bool {
		all, visited := known[id]
		if visited {
			return all
		}
		known[id] = false // a source stage has no edges, and each of its tasks has its own watermark
		for _, e := range g.Edges {
			if e.To != id {
				continue
			}
			if all = !e.Feedback && !e.Durable && (e.Partitioning != Forward || receivesAll(e.From)); !all {
				break
			}
		}
		known[id] = all
		return all
	}
	inputs := map[int]bool{}
	for _, e := range g.Edges {
		if e.To == stage {
			_, shared := inputs[e.Input] // several edges can lead to one input
			inputs[e.Input] = !shared && !e.Feedback && !e.Durable && receivesAll(e.From)
		}
	}
	return inputs
}
