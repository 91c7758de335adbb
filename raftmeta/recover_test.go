package raftmeta

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestOneOfThreeNodesRecoversAloneWhenTheOthersAreLost(t *testing.T) {
	ctx := within(t)
	nodes := cluster(t)
	for i := range 5 {
		write(t, ctx, nodes, i)
	}
	for _, n := range nodes {
		for ctx.Err() == nil && n.View().Revision != 6 {
			settle(ctx)
		}
	}
	left := nodes[1]
	dir, id := left.options.DataDir, left.options.NodeID
	if _, err := Recover(dir, id); err == nil || !strings.Contains(err.Error(), "stop it") {
		t.Errorf("recovered while it runs: %v", err)
	}
	for _, n := range nodes {
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
	found, err := Inspect(dir)
	if err != nil || len(found.Members) != 3 || found.Entry == 0 || found.Term == 0 || time.Since(found.Written) > time.Minute {
		t.Fatalf("the folder holds %+v: %v", found, err)
	}
	if _, err := Recover(dir, "x"); !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), id+" ("+left.options.Bind+")") {
		t.Errorf("recovered as a stranger: %v", err)
	}
	after, err := Recover(dir, id)
	if err != nil || len(after.Members) != 1 {
		t.Fatalf("left are %v: %v", after.Members, err)
	}
	alone := open(t, left.options) // with its original peer list
	if err := alone.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	if _, ok := alone.View().Topic(catalog.DefaultNamespace, "t4"); !ok {
		t.Error("the newest topic is gone")
	}
	deciding(t, alone, 5)
	joiner := open(t, Options{NodeID: "d", DataDir: t.TempDir(), Bind: freePort(t), Start: StartJoin})
	if _, err := alone.Propose(ctx, &catalog.PutNode{ID: "d", RaftAddress: joiner.options.Bind}); err != nil {
		t.Fatal(err)
	}
	if err := alone.AddVoter(ctx, "d", joiner.options.Bind); err != nil {
		t.Errorf("another cannot join: %v", err)
	}
	for ctx.Err() == nil && joiner.View().Revision != alone.View().Revision {
		settle(ctx)
	}
	if _, ok := joiner.View().Topic(catalog.DefaultNamespace, "t5"); !ok {
		t.Error("the new one does not know what was decided alone")
	}
}

func TestOnlyALostClusterIsRecovered(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "raft")
	if _, err := Inspect(empty); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a folder that is not there: %v", err)
	}
	if _, err := os.Stat(empty); err == nil {
		t.Error("it was made")
	}
	dir := t.TempDir()
	if err := alone(t, dir).Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Recover(dir, "a"); !errors.Is(err, ErrNotLost) {
		t.Errorf("a node that is alone: %v", err)
	}
}
