package raftmeta

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testport"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// cluster opens three voters on real TCP ports of this machine.
func cluster(t *testing.T) []*Node {
	t.Helper()
	var peers []Peer
	for _, id := range []string{"a", "b", "c"} {
		peers = append(peers, Peer{ID: id, Address: freePort(t)})
	}
	var nodes []*Node
	for _, p := range peers {
		nodes = append(nodes, open(t, Options{NodeID: p.ID, DataDir: t.TempDir(), Bind: p.Address, Peers: peers}))
	}
	return nodes
}

func freePort(t *testing.T) string {
	t.Helper()
	return testport.Address(t)
}

// write creates topic i through the leader, and returns that node. A proposal can commit although its leader was deposed and
// reported an unknown outcome, so a retry may find the topic.
func write(t *testing.T, ctx context.Context, nodes []*Node, i int) *Node {
	t.Helper()
	var err error
	uncertain := false
	for ctx.Err() == nil {
		for _, n := range nodes {
			if !n.Leads() {
				continue
			}
			if _, err = n.Propose(ctx, topic(i)); err == nil || uncertain && errors.Is(err, catalog.ErrExists) {
				return n
			}
			uncertain = uncertain || errors.Is(err, ErrUnknownOutcome)
		}
		settle(ctx)
	}
	t.Fatalf("no node accepted topic %d: %v", i, err)
	return nil
}

func settle(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(2 * time.Millisecond):
	}
}

func TestThreeVotersElectAnotherLeaderWhenTheirsEndsAndWritesGoOn(t *testing.T) {
	nodes := cluster(t)
	ctx := within(t)
	start := time.Now()
	for _, n := range nodes {
		if err := n.Ready(ctx); err != nil {
			t.Fatal(err)
		}
	}
	leader := write(t, ctx, nodes, 0)
	t.Logf("first write after %v", time.Since(start))
	for _, n := range nodes {
		if n == leader {
			continue
		}
		var to *NotLeaderError
		if _, err := n.Propose(ctx, topic(1)); !errors.As(err, &to) || to.Leader != leader.options.NodeID {
			t.Errorf("a follower answered %v, the leader is %s", err, leader.options.NodeID)
		}
	}
	for i := 1; i < 20; i++ {
		write(t, ctx, nodes, i)
	}
	start = time.Now()
	if err := leader.Close(); err != nil {
		t.Fatal(err)
	}
	rest := slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n == leader })
	next := write(t, ctx, rest, 20)
	t.Logf("next write %v after the leader ended", time.Since(start))
	if next == leader {
		t.Error("the closed node took a write")
	}
	for ctx.Err() == nil && (rest[0].View().Revision != 22 || rest[1].View().Revision != 22) {
		settle(ctx)
	}
	x, _ := rest[0].Backup()
	y, _ := rest[1].Backup()
	if string(x) != string(y) {
		t.Error("two nodes that applied the same log differ")
	}
	reopened := open(t, leader.options)
	for ctx.Err() == nil && reopened.View().Revision != 22 {
		settle(ctx)
	}
	if ctx.Err() != nil {
		t.Fatal("the old leader did not catch up")
	}
}

func TestANodeJoinsARunningClusterFromItsImage(t *testing.T) {
	ctx := within(t)
	address := freePort(t)
	first := open(t, Options{NodeID: "a", DataDir: t.TempDir(), Bind: address, TrailingLogs: 1})
	if err := first.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		if _, err := first.Propose(ctx, topic(i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := first.Image(ctx); err != nil {
		t.Fatal(err)
	}
	other := freePort(t)
	if _, err := first.Propose(ctx, &catalog.PutNode{ID: "b", RaftAddress: other}); err != nil {
		t.Fatal(err)
	}
	second := open(t, Options{NodeID: "b", DataDir: t.TempDir(), Bind: other, Start: StartJoin})
	updates := make(chan Update, 100)
	go func() {
		defer close(updates)
		for u := range second.Watch(ctx, 0) {
			updates <- u
			if u.State.Revision == 32 {
				return
			}
		}
	}()
	if err := first.AddVoter(ctx, "b", other); err != nil {
		t.Fatal(err)
	}
	last := Update{}
	for u := range updates {
		last = u
	}
	if last.State == nil || last.State.Revision != 32 {
		t.Fatalf("the new node saw %+v", last)
	}
	members, err := first.Members()
	if err != nil || len(members) != 2 {
		t.Errorf("members %v: %v", members, err)
	}
}
