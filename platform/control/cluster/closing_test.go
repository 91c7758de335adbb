package cluster_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// ear is a scheduler that records the events that it receives.
type ear struct {
	mu    sync.Mutex
	heard []scheduler.Event
}

func (e *ear) Tell(event scheduler.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.heard = append(e.heard, event)
}

func (*ear) Measured(string, uint64, time.Duration, time.Duration) {}

func (e *ear) has(event scheduler.Event) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Contains(e.heard, event)
}

func TestControllerShutdownDoesNotMarkWorkersAsLost(t *testing.T) {
	node := lone(t)
	told, closing := &ear{}, make(chan struct{})
	desk := cluster.NewDesk(cluster.DeskOptions{Node: node, Scheduler: told, Closing: closing, About: func() cluster.Joined { return cluster.Joined{} }})
	for _, c := range []struct {
		id   string
		ends bool // the controller
	}{{"hangs up", false}, {"goes on", true}} {
		joined, err := desk.Join(t.Context(), cluster.Joining{ID: "worker", Slots: 1, Version: "v1", Protocol: cluster.Protocol, Level: catalog.Format})
		if err != nil {
			t.Fatal(err)
		}
		if c.ends {
			close(closing)
		}
		ctx, hangUp := context.WithCancel(t.Context())
		err = desk.Follow(ctx, joined.Epoch, func(cluster.Word) error {
			hangUp()
			return nil
		})
		hangUp()
		if lost := told.has(scheduler.WorkerClosed{Worker: joined.Epoch}); err == nil || lost == c.ends {
			t.Errorf("a worker that %s: given up %v, %v", c.id, lost, err)
		}
	}
}
