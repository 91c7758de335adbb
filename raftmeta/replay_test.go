package raftmeta

import "testing"

func TestReadyWaitsUntilAFollowerHasReplayedItsLog(t *testing.T) {
	const writes = 20
	ctx := within(t)
	nodes := cluster(t)
	for i := range writes {
		write(t, ctx, nodes, i)
	}
	for _, n := range nodes {
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for i, n := range nodes {
		o := n.options
		nodes[i] = open(t, Options{NodeID: o.NodeID, DataDir: o.DataDir, Bind: o.Bind, Peers: o.Peers})
	}
	revisions := make(chan uint64)
	for _, n := range nodes {
		go func() {
			if err := n.Ready(ctx); err != nil {
				t.Error(err)
			}
			revisions <- n.View().Revision
		}()
	}
	for range nodes {
		if revision := <-revisions; revision != writes+1 { // the first revision sets the format
			t.Errorf("a node is ready at revision %d, want %d", revision, writes+1)
		}
	}
}
