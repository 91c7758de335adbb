package raftmeta

import (
	"strconv"

	"github.com/hashicorp/raft"
)

// caughtUp reports whether a follower's catalog contains everything that was committed before the current leader was
// elected. Knowing the leader is not enough: after a restart the catalog is the last snapshot until the leader sends
// its commit index and the log has been replayed.
func (n *Node) caughtUp() bool {
	commit := n.raft.CommitIndex()
	if commit == 0 {
		return false
	}
	snapshot, _ := strconv.ParseUint(n.raft.Stats()["last_snapshot_index"], 10, 64) // 0 without a snapshot
	for index := commit; index > snapshot; index-- {
		var entry raft.Log
		if n.store.GetLog(index, &entry) != nil {
			return false // it was just compacted into a newer snapshot
		}
		if index == commit && entry.Term < n.raft.CurrentTerm() {
			return false // a leader commits an entry of its own term first
		}
		if entry.Type == raft.LogCommand { // other entries do not reach the catalog
			return n.machine.applied.Load() >= index
		}
	}
	return true
}
