package raftmeta

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"
)

// stallDisk makes a node answer heartbeats, but store no entries, until resume is called.
func stallDisk(n *Node) (resume func()) {
	n.store.writing.Lock()
	return sync.OnceFunc(n.store.writing.Unlock)
}

func TestAFailedLeadershipTransferDoesNotBlockWrites(t *testing.T) {
	ctx, nodes := within(t), cluster(t)
	leader := write(t, ctx, nodes, 0)
	term := leader.Term()
	followers := slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n == leader })
	defer stallDisk(followers[0])()
	resume := stallDisk(followers[1])
	defer resume()

	short, cancel := context.WithTimeout(ctx, 6*clusterTimeout) // long enough for several attempts
	defer cancel()
	go func() { _, _ = leader.Propose(short, topic(1)) }() // the followers fall behind
	time.Sleep(clusterTimeout / 5)
	_ = leader.HandOver(short) // fails, unless a busy machine has cost the leader its lease

	resume()
	if _, err := leader.Propose(ctx, topic(2)); errors.Is(err, ErrNotLeader) && leader.Leads() && leader.Term() == term {
		t.Errorf("the leader has a quorum, but rejects a proposal: %v", err)
	}
}
