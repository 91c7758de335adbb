package raftmeta

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// openOld returns a node on the Raft log that an earlier release has left with a format and one registered worker.
func openOld(t *testing.T, format int, survey func(context.Context) error) *Node {
	t.Helper()
	ctx, o := within(t), Options{NodeID: "a", DataDir: t.TempDir(), Survey: survey}
	old := open(t, o)
	for old.barrier(ctx) != nil && ctx.Err() == nil {
		<-old.LeaderCh()
	}
	if _, err := old.propose(ctx, &catalog.RaiseLevel{Level: format}, &catalog.RegisterWorker{ID: "old", Slots: 1, Level: format}); err != nil {
		t.Fatal(err)
	}
	if err := old.Close(); err != nil {
		t.Fatal(err)
	}
	n := open(t, o)
	if err := n.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestANewCatalogHasTheNewFormat(t *testing.T) {
	n := open(t, Options{NodeID: "a", DataDir: t.TempDir(), Survey: func(context.Context) error { return catalog.ErrOlder }})
	if err := n.Ready(within(t)); err != nil || n.View().Settings.Level != catalog.Format {
		t.Errorf("format %d: %v", n.View().Settings.Level, err)
	}
}

func TestALeaderUpgradesAnOutdatedCatalogWithoutItsWorkers(t *testing.T) {
	for _, format := range []int{0, 21, 32, catalog.PreviousFormat - 1} {
		n := openOld(t, format, func(context.Context) error { return catalog.ErrOlder })
		if view := n.View(); view.Settings.Level != catalog.PreviousFormat || len(slices.Collect(view.Workers())) > 0 {
			t.Errorf("format %d became %d, with the workers %v", format, view.Settings.Level, slices.Collect(view.Workers()))
		}
		if _, err := n.Propose(within(t), &catalog.RegisterWorker{ID: "old", Slots: 1, Level: format}); !errors.Is(err, catalog.ErrOlder) {
			t.Errorf("a worker of format %d joined again: %v", format, err)
		}
	}
}

func TestThePreviousFormatStaysUntilAllProcessesAreUpgraded(t *testing.T) {
	older := catalog.ErrOlder
	n := openOld(t, catalog.PreviousFormat, func(context.Context) error { return older })
	err := n.RequireFormat(within(t))
	if _, ok := n.View().WorkerNamed("old"); !ok || !errors.Is(err, older) || n.View().Settings.Level != catalog.PreviousFormat {
		t.Errorf("format %d, worker registered: %t, error: %v", n.View().Settings.Level, ok, err)
	}
	older = nil
	if err := n.RequireFormat(within(t)); err != nil || n.View().Settings.Level != catalog.Format {
		t.Errorf("format %d: %v", n.View().Settings.Level, err)
	}
}

func TestAWorkerThatJoinsDuringARaiseIsCheckedToo(t *testing.T) {
	var checked []int // the number of workers in each survey
	var n *Node
	n = openOld(t, catalog.PreviousFormat, func(ctx context.Context) error {
		if checked = append(checked, len(slices.Collect(n.View().Workers()))); len(checked) > 1 {
			return nil
		}
		_, err := n.Propose(ctx, &catalog.RegisterWorker{ID: "w", Slots: 1, Level: catalog.PreviousFormat})
		return err
	})
	for range 2 {
		if err := n.RequireFormat(within(t)); err != nil || !slices.Equal(checked, []int{1, 2}) {
			t.Errorf("the surveys found %v workers: %v", checked, err)
		}
	}
}
