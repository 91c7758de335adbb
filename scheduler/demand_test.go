package scheduler

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestTheCheckpointsOfManyBusyJobsAreSpreadOut(t *testing.T) {
	const jobs, paced = 100, 625 * millisecond // 100 * 2.5 ms / 20% of 2 CPUs
	c := New()
	c.OnDemand(2)
	c.busy = jobs
	var sum int64
	perTick := map[int64]int{}
	for i := range jobs {
		interval := c.pacedInterval(&job{uid: fmt.Sprint("p", i)})
		sum += interval
		if perTick[interval/(25*millisecond)]++; perTick[interval/(25*millisecond)] > jobs/4 || interval < paced*3/4 || interval > paced*5/4 {
			t.Fatalf("job %d has an interval of %d us; jobs per tick: %v", i, interval, perTick)
		}
	}
	if mean := sum / jobs; mean < paced*95/100 || mean > paced*105/100 {
		t.Errorf("the mean interval is %d us, want about %d", mean, paced)
	}
}

func TestSlowCheckpointsStretchTheIntervalOnlyOfManyBusyJobs(t *testing.T) {
	c := New()
	c.OnDemand(2)
	slow := [3]int64{900 * millisecond, 80 * millisecond, 100 * millisecond}
	// Four checkpoints of 80 ms can be in flight on two CPUs.
	for busy, want := range map[int64]int64{1: 20 * millisecond, 4: 80 * millisecond, 10: 200 * millisecond} {
		c.busy = busy
		if got := c.pacedInterval(&job{demand: demand{durations: slow}}); got != want {
			t.Errorf("%d busy jobs: the interval is %d us, want %d", busy, got, want)
		}
	}
}

func TestManyBusyJobsShareRaftEntries(t *testing.T) {
	for busy, want := range map[int64]int{groupFrom - 1: 200, groupFrom: 25} {
		c := New()
		c.busy = busy
		for ; c.now < second; c.now += 5 * millisecond {
			c.commits, c.committing = append(c.commits, catalog.Commit{}), false
			c.flush()
		}
		if len(c.actions) != want {
			t.Errorf("%d busy jobs: 200 commits in a second took %d entries, want %d", busy, len(c.actions), want)
		}
	}
}

func TestAnAwaitedReplyOverridesAnExplicitInterval(t *testing.T) {
	for _, awaited := range []bool{false, true} {
		c := New()
		c.now = second
		j := &job{p: &catalog.Pipeline{}}
		j.p.Current.IntervalMs, j.p.Job.Last = 60_000, &catalog.Checkpoint{ID: 7}
		c.need(j, CheckpointNeeded{After: 7, Awaited: awaited})
		if c.demanded(j) != awaited {
			t.Errorf("awaited is %t, but a checkpoint is due: %t", awaited, !awaited)
		}
		if j.p.Job.Last.ID = 8; c.demanded(j) {
			t.Error("a checkpoint is due after the reply was committed")
		}
	}
}
