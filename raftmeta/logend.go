package raftmeta

import "strconv"

// LogEnd returns the term and index of the last Raft log entry that this node has stored, in its log or in a snapshot.
func (n *Node) LogEnd() (term, index uint64) {
	stats := n.raft.Stats()
	number := func(name string) uint64 {
		value, _ := strconv.ParseUint(stats[name], 10, 64) // the library formats integers
		return value
	}
	if number("last_snapshot_index") > number("last_log_index") {
		return number("last_snapshot_term"), number("last_snapshot_index")
	}
	return number("last_log_term"), number("last_log_index")
}
