package raftmeta

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/memnet"
)

// deciding fails the test unless the cluster's only voter can still commit on its own.
func deciding(t *testing.T, n *Node, i int) {
	t.Helper()
	if _, err := n.Propose(within(t), topic(i)); err != nil {
		t.Errorf("the cluster decides nothing any more: %v", err)
	}
	if members, err := n.Members(); err != nil || len(members) != 1 {
		t.Errorf("members %v: %v", members, err)
	}
}

func TestAddingAMisidentifiedNodeChangesNothing(t *testing.T) {
	ctx := within(t)
	first := open(t, Options{NodeID: "a", DataDir: t.TempDir(), Bind: freePort(t)})
	if err := first.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	waiting := open(t, Options{NodeID: "c", DataDir: t.TempDir(), Bind: freePort(t), Start: StartJoin})
	settled := open(t, Options{NodeID: "b", DataDir: t.TempDir(), Bind: freePort(t)})
	if err := settled.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	write(t, ctx, []*Node{settled}, 7)
	for i, c := range []struct{ address, want string }{
		{freePort(t), "no controller is responding at that address"},
		{waiting.options.Bind, "the controller at that address has a different ID (c)"},
		{settled.options.Bind, "its own catalog"},
	} {
		err := first.AddVoter(ctx, "b", c.address)
		var refusal *JoinError
		if !errors.As(err, &refusal) || !errors.Is(err, ErrJoin) || !strings.Contains(err.Error(), c.want) || !strings.Contains(refusal.Hint(), "--await-join") {
			t.Errorf("%s: %v, want %q", c.address, err, c.want)
		}
		deciding(t, first, i)
	}
	if _, ok := settled.View().Topic(catalog.DefaultNamespace, "t7"); !ok || !settled.Leads() {
		t.Error("the other cluster was disturbed")
	}
}

// The node responds once and never again. As a voter, it would cost the cluster its majority.
func TestANodeThatStopsRespondingWhileCatchingUpGetsNoVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := memnet.New()
		first := open(t, Options{NodeID: "a", DataDir: t.TempDir(), Transport: net.Join("a")})
		if err := first.Ready(within(t)); err != nil {
			t.Fatal(err)
		}
		ghost := net.Join("b")
		go func() {
			for call := range ghost.Consumer() {
				if _, asked := call.Command.(*raft.RequestPreVoteRequest); asked {
					call.Respond(&raft.RequestPreVoteResponse{RPCHeader: raft.RPCHeader{ID: []byte("b")}, Granted: true}, nil)
					return
				}
			}
		}()
		begun := time.Now()
		err := first.AddVoter(context.Background(), "b", "b")
		if !errors.Is(err, ErrJoin) || !strings.Contains(err.Error(), "did not respond") {
			t.Errorf("it was added: %v", err)
		}
		if took := time.Since(begun); took > 2*joinSilence {
			t.Errorf("it took %s to give it up", took)
		}
		deciding(t, first, 0)
		if err := first.Close(); err != nil {
			t.Error(err)
		}
	})
}

// A node must confirm that it supports the catalog. An older node stops at the entry that raised the format,
// possibly just after receiving it.
func TestANodeThatDoesNotSupportTheFormatGetsNoVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := memnet.New()
		first := open(t, Options{NodeID: "a", DataDir: t.TempDir(), Transport: net.Join("a")})
		second := open(t, Options{NodeID: "b", DataDir: t.TempDir(), Transport: net.Join("b"), Start: StartJoin})
		if err := first.Ready(within(t)); err != nil {
			t.Fatal(err)
		}
		if err := first.AddVoter(t.Context(), "b", "b"); !errors.Is(err, ErrJoin) || !strings.Contains(err.Error(), "has not registered its addresses") {
			t.Errorf("it was added: %v", err)
		}
		deciding(t, first, 0)
		if _, err := first.Propose(t.Context(), &catalog.PutNode{ID: "b", RaftAddress: "b"}); err != nil {
			t.Fatal(err)
		}
		if err := first.AddVoter(t.Context(), "b", "b"); err != nil {
			t.Error(err)
		}
		if members, err := first.Members(); err != nil || len(members) != 2 || !members[1].Voter {
			t.Errorf("members %v: %v", members, err)
		}
		if err := errors.Join(second.Close(), first.Close()); err != nil {
			t.Error(err)
		}
	})
}
