package savepoints

import (
	"testing"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

var noon = time.Date(2026, time.March, 1, 12, 0, 0, 0, time.UTC)

// aged returns savepoints of checkpoints 1, 2 and so on, with the given ages in minutes.
func aged(minutes ...int) (out []*catalog.Savepoint) {
	for i, m := range minutes {
		out = append(out, &catalog.Savepoint{Checkpoint: uint64(i + 1), Created: noon.Add(-time.Duration(m) * time.Minute).UnixMicro()})
	}
	return out
}

func TestEveryTimeWithinTheRetentionHasASavepointBeforeIt(t *testing.T) {
	hour := Schedule{Retention: time.Hour}
	for _, c := range []struct {
		exists bool
		kept   []*catalog.Savepoint
		want   int
	}{
		{true, aged(50, 20), 0},
		{true, aged(80, 50, 20), 0},
		{true, aged(110, 80, 50, 20), 1},
		{true, aged(900), 0},
		{false, aged(110, 80, 50, 20), 2},
		{false, aged(900), 1},
		{true, aged(make([]int, MaxScheduled+3)...), 3},
	} {
		if got := len(hour.expired(c.exists, c.kept, noon)); got != c.want {
			t.Errorf("%d of %d savepoints expired, want %d (the pipeline exists: %t)", got, len(c.kept), c.want, c.exists)
		}
	}
}

func TestASavepointIsDueAfterTheIntervalIfTheStateHasChanged(t *testing.T) {
	const minute = 60_000
	server := Schedule{Interval: 30 * time.Minute}
	for _, c := range []struct {
		intervalMs int64
		checkpoint uint64
		kept       []*catalog.Savepoint
		want       bool
	}{
		{0, 5, nil, true},
		{0, 5, aged(29), false},
		{0, 5, aged(30), true},
		{0, 1, aged(30), false},
		{10 * minute, 5, aged(10), true},
		{-1, 5, nil, false},
	} {
		p := &catalog.Pipeline{
			Name: "p", Current: catalog.Revision{Number: 1, SavepointIntervalMs: c.intervalMs},
			Job: catalog.Job{State: catalog.JobRunning, Revision: 1, Last: &catalog.Checkpoint{ID: c.checkpoint, Revision: 1}},
		}
		if got := server.of(p).due(p, c.kept, noon); got != c.want {
			t.Errorf("%+v: due is %t", c, got)
		}
	}
}
