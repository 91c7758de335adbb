package raftmeta

import (
	"context"
	"math/rand/v2"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// lastTopic is the number of the topic that is created after the load, which creates those before it.
const lastTopic = 50

// closeLimit is far above the transport's timeout, which bounds a shutdown that is not deadlocked.
const closeLimit = 20 * time.Second

// mustClose closes a node, and reports all goroutines if the node hangs.
func mustClose(t *testing.T, n *Node) {
	t.Helper()
	closed := make(chan error, 1)
	go func() { closed <- n.Close() }()
	select {
	case err := <-closed:
		if err != nil {
			t.Errorf("close node %s: %v", n.options.NodeID, err)
		}
	case <-time.After(closeLimit):
		_ = pprof.Lookup("goroutine").WriteTo(t.Output(), 1) // the failure below is reported in any case
		t.Fatalf("node %s did not close within %s", n.options.NodeID, closeLimit)
	}
}

// busyCluster is three voters over TCP that receive proposals and barriers all the time.
type busyCluster struct {
	nodes [3]atomic.Pointer[Node]
	next  atomic.Int64 // the number of the next topic
}

func (c *busyCluster) load(ctx context.Context, rng *rand.Rand) {
	for ctx.Err() == nil {
		n := c.leader()
		switch {
		case n == nil:
			settle(ctx)
		case rng.IntN(2) == 0:
			_ = n.Barrier(ctx) // fails during a change of leaders
		default:
			_, _ = n.Propose(ctx, topic(int(c.next.Add(1))%lastTopic)) // the same
		}
	}
}

func (c *busyCluster) leader() *Node {
	for i := range c.nodes {
		if n := c.nodes[i].Load(); n.Leads() {
			return n
		}
	}
	return nil
}

// A follower that rejects an entry, or answers with a newer term, must neither stall its replication nor block the
// shutdown of the sender.
func TestVotersConvergeAndCloseAfterLeaderChangesUnderLoad(t *testing.T) {
	seed := testseed.Next(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	var c busyCluster
	var peers []Peer
	for _, id := range []string{"a", "b", "c"} {
		peers = append(peers, Peer{ID: id, Address: freePort(t)})
	}
	ctx := within(t)
	start := func(i int, o Options) {
		n, err := Open(ctx, o)
		if err != nil {
			t.Fatal(err)
		}
		c.nodes[i].Store(n)
	}
	for i, p := range peers {
		start(i, Options{NodeID: p.ID, DataDir: t.TempDir(), Bind: p.Address, Peers: peers})
	}
	loading, stop := context.WithCancel(ctx)
	defer stop()
	var clients sync.WaitGroup
	for i := range uint64(8) {
		clients.Go(func() { c.load(loading, rand.New(rand.NewPCG(seed, i+1))) })
	}
	for range testseed.Size(20, 100) {
		for c.leader() == nil && ctx.Err() == nil {
			settle(ctx)
		}
		time.Sleep(time.Duration(20+rng.IntN(40)) * time.Millisecond)
		i := rng.IntN(len(peers))
		n := c.nodes[i].Load()
		switch leader := c.leader(); {
		case leader == nil:
		case rng.IntN(4) == 0:
			handOverPastAStalledDisk(ctx, t, leader, n)
		case rng.IntN(3) == 0:
			mustClose(t, n)
			start(i, n.options)
		default:
			depose(n, leader)
		}
	}
	stop()
	clients.Wait()
	nodes := []*Node{c.nodes[0].Load(), c.nodes[1].Load(), c.nodes[2].Load()}
	for _, n := range nodes {
		for !hasTopic(n, lastTopic) {
			if leader := c.leader(); leader != nil && !hasTopic(leader, lastTopic) {
				_, _ = leader.Propose(ctx, topic(lastTopic)) // an election may still be running
			}
			if settle(ctx); ctx.Err() != nil {
				_ = pprof.Lookup("goroutine").WriteTo(t.Output(), 1) // the failure below is reported in any case
				t.Fatalf("node %s did not receive the last entry: %v", n.options.NodeID, n.raft.Stats())
			}
		}
	}
	for _, n := range nodes {
		mustClose(t, n)
	}
}

// handOverPastAStalledDisk transfers leadership while a follower answers heartbeats, but cannot store entries.
func handOverPastAStalledDisk(ctx context.Context, t *testing.T, leader, stalled *Node) {
	t.Helper()
	if stalled != leader {
		defer stallDisk(stalled)()
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = leader.HandOver(ctx) // the other follower may still be restarting
}

// depose makes a follower start an election without the leader's knowledge, as it does while the leader is paused.
func depose(follower, leader *Node) {
	if follower == leader {
		return
	}
	request := &raft.TimeoutNowRequest{RPCHeader: leader.header()}
	_ = leader.transport.TimeoutNow(raft.ServerID(follower.options.NodeID), follower.transport.LocalAddr(), request, &raft.TimeoutNowResponse{}) // one fault fewer
}

func hasTopic(n *Node, i int) bool {
	_, ok := n.View().Topic(catalog.DefaultNamespace, topic(i).Name)
	return ok
}
