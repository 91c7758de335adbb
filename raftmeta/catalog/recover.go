package catalog

// leap is the amount by which counters increase when the end of the Raft log is lost. Numbers that were assigned there can
// remain in files, messages and running workers, and must never be reused.
const leap = 1 << 20

// Recovered returns the state with which a single node continues after the cluster has permanently lost its majority.
// Raft log entries that only other nodes had are lost, so every worker must join again, and every running job restarts
// from the last checkpoint that this node has. The lost entries can include claims on the object store, so the state
// takes the store over.
func (s *State) Recovered(node string) *State {
	next := *s
	next.Revision += leap
	next.counters.Incarnation += leap
	next.counters.UID += leap
	next.counters.Epoch += leap
	next.counters.Savepoint += leap
	if s.Settings.recordsOwnership() {
		next.Settings.StoreTokens = []string{AnyToken}
	}
	next.workers = tree[*Worker]{}
	for n := range s.Nodes() {
		if n.ID != node {
			next.nodes = next.nodes.without(n.ID)
		}
	}
	for p := range s.Pipelines("") {
		again := p.clone()
		again.Changed = next.Revision
		again.Job.Attempt += leap
		last := p.Job.Reserved.Last + leap
		again.Job.Reserved = Range{First: last + 1, Last: last} // empty: the leader reserves the IDs after it
		next.keep(again)
	}
	return &next
}
