package raftmeta

import (
	"context"
	"errors"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestACommandEntersTheRaftLogOnlyAtItsLevel(t *testing.T) {
	ctx := within(t)
	old := errors.New("worker w1 knows level 0")
	n := open(t, Options{NodeID: "a", DataDir: t.TempDir(), Survey: func(context.Context, int) error { return old }})
	if err := n.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	before := n.raft.LastIndex() // the applied index can still be behind the barrier of Ready
	for _, c := range []catalog.Command{&catalog.RegisterWorker{ID: "w", Slots: 1, Level: catalog.LevelJoin}, &catalog.RaiseLevel{Level: catalog.LevelJoin}} {
		if _, err := n.Propose(ctx, c); !errors.Is(err, catalog.ErrOlder) {
			t.Errorf("%s: %v", catalog.Name(c), err)
		}
	}
	if err := n.Raise(ctx, catalog.LevelJoin); !errors.Is(err, old) {
		t.Errorf("raised although a process is older: %v", err)
	}
	if n.raft.LastIndex() != before || n.View().Settings.Level != 0 {
		t.Errorf("the log went from entry %d to %d, the level is %d", before, n.raft.LastIndex(), n.View().Settings.Level)
	}
	old = nil
	if err := n.Raise(ctx, catalog.LevelJoin); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Propose(ctx, &catalog.RegisterWorker{ID: "w", Slots: 1, Level: catalog.LevelJoin}); err != nil {
		t.Error(err)
	}
}

func TestAWorkerThatJoinsDuringARaiseIsCheckedToo(t *testing.T) {
	ctx := within(t)
	var asked []int // how many workers there were each time
	var n *Node
	n = open(t, Options{NodeID: "a", DataDir: t.TempDir(), Survey: func(ctx context.Context, _ int) error {
		count := 0
		for range n.View().Workers() {
			count++
		}
		asked = append(asked, count)
		if count > 0 {
			return nil
		}
		_, err := n.Propose(ctx, &catalog.RegisterWorker{ID: "w", Slots: 1})
		return err
	}})
	if err := n.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	if err := n.Raise(ctx, catalog.LevelJoin); err != nil || len(asked) != 2 || asked[1] != 1 {
		t.Errorf("asked with %v workers: %v", asked, err)
	}
	if err := n.Raise(ctx, catalog.LevelJoin); err != nil || len(asked) != 2 {
		t.Errorf("asked again for a level that there is: %v, %v", asked, err)
	}
}

func TestAFollowerLeavesRaisingToTheLeader(t *testing.T) {
	nodes := cluster(t)
	ctx := within(t)
	leader := write(t, ctx, nodes, 0)
	for _, n := range nodes {
		if err := n.Raise(ctx, catalog.LevelJoin); n != leader && !errors.Is(err, ErrNotLeader) {
			t.Errorf("a follower answered %v", err)
		}
	}
}
