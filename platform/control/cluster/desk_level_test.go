package cluster_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// lone is a controller without peers.
func lone(t *testing.T) *raftmeta.Node {
	t.Helper()
	node, err := raftmeta.Open(t.Context(), raftmeta.Options{NodeID: "c1", DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	if err := node.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return node
}

func TestAnOlderWorkerCannotJoinACatalogThatWasRaised(t *testing.T) {
	node := lone(t)
	desk := cluster.NewDesk(cluster.DeskOptions{Node: node, About: func() cluster.Joined { return cluster.Joined{} }})
	old := cluster.Joining{ID: "old", Slots: 1, Version: "v1", Protocol: cluster.Protocol, Level: catalog.PreviousFormat}
	if _, err := desk.Join(t.Context(), old); !errors.Is(err, cluster.ErrRefused) || !strings.Contains(err.Error(), "upgrade this worker") {
		t.Errorf("the older one: %v", err)
	}
	upgraded := old
	upgraded.ID, upgraded.Level = "new", catalog.Format
	if joined, err := desk.Join(t.Context(), upgraded); err != nil || joined.Epoch != 1 {
		t.Errorf("the upgraded one: %+v, %v", joined, err)
	}
}
