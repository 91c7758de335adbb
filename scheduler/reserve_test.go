package scheduler

import (
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// firstID returns the ID of the first checkpoint of a leader that starts with the given catalog.
func firstID(t *testing.T, state *catalog.State, now int64) uint64 {
	t.Helper()
	core := New()
	events := []Event{BecameLeader{Seed: 1, State: state}}
	for w := range state.Workers() {
		events = append(events, TasksReady{Worker: w.Epoch, UID: "p1", Attempt: 1})
	}
	events = append(events, CheckpointRequested{UID: "p1"})
	for end := now + 2*second; now < end; {
		if len(events) == 0 {
			events, now = append(events, Tick{}), now+10*millisecond
		}
		for _, a := range core.Step(now, events[0]) {
			switch a := a.(type) {
			case Trigger:
				return a.ID
			case Propose:
				next, result, err := state.Apply(a.Command)
				if err != nil {
					t.Fatal(err)
				}
				state, events = next, append(events, Proposed{Token: a.Token, Result: result, State: next})
			}
		}
		events = events[1:]
	}
	t.Fatal("no checkpoint was triggered")
	return 0
}

func TestARestoredCatalogDoesNotReuseCheckpointIDs(t *testing.T) {
	const busiest = 100 // checkpoints per second
	_, backup, now := running(t, 1)
	backup, _, err := backup.Apply(&catalog.RaiseLevel{At: 1, Level: catalog.Format, Worker: 1})
	if err != nil {
		t.Fatal(err)
	}
	original := firstID(t, backup, now)
	for _, seconds := range []int64{5, 3600, 365 * 24 * 3600} {
		if restored, used := firstID(t, backup, now+seconds*second), original+uint64(seconds*busiest); restored <= used {
			t.Errorf("after %d s, the restored catalog starts at ID %d, but the original can have used %d", seconds, restored, used)
		}
	}
}
