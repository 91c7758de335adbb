package scheduler

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

const fleetTick = 25 * millisecond

// fleet runs jobs on two CPUs in virtual time. Their checkpoints complete immediately.
type fleet struct {
	t     *testing.T
	core  *Core
	state *catalog.State
	now   int64
	costs map[string]int64

	barrier     map[string]uint64 // the last one
	requestedAt map[string]int64  // of the open request
	longestWait map[string]int64
	checkpoints map[string]int
}

func newFleet(t *testing.T, jobs int) *fleet {
	f := &fleet{t: t, costs: map[string]int64{}, barrier: map[string]uint64{}, requestedAt: map[string]int64{}}
	f.core, f.state, f.now = running(t, jobs)
	f.core.OnDemand(2)
	f.core.RoundsFrom(DefaultRoundsFrom)
	f.step(f.apply(&catalog.RaiseLevel{At: 1, Level: catalog.Format, Worker: 1}))
	return f
}

func (f *fleet) apply(c catalog.Command) Proposed {
	next, result, err := f.state.Apply(c)
	if err != nil {
		f.t.Fatal(err)
	}
	f.state = next
	f.step(CatalogChanged{State: next, Changes: result.Changes})
	return Proposed{Result: result, State: next}
}

func (f *fleet) step(e Event) {
	for _, a := range f.core.Step(f.now, e) {
		switch a := a.(type) {
		case Propose:
			answer := f.apply(a.Command)
			answer.Token = a.Token
			f.step(answer)
		case Trigger:
			f.longestWait[a.UID] = max(f.longestWait[a.UID], f.now-f.requestedAt[a.UID])
			f.checkpoints[a.UID]++
			f.barrier[a.UID] = a.ID
			delete(f.requestedAt, a.UID)
			f.step(Ack{Worker: 1, UID: a.UID, Attempt: 1, ID: a.ID, Part: Part{Cost: f.costs[a.UID]}})
		case WriteManifest:
			f.step(ManifestWritten{UID: a.UID, Attempt: 1, ID: a.ID, Digest: digest(a.ID)})
		}
	}
}

// run gives each job a record at a fixed interval, with a random phase, and measures the last of three seconds.
func (f *fleet) run(jobs int, interval int64) (checkpoints int) {
	random, due := rand.New(rand.NewPCG(uint64(jobs), uint64(interval))), map[int64][]string{}
	for i := range jobs {
		phase := random.Int64N(interval / millisecond)
		due[phase*millisecond] = append(due[phase*millisecond], fmt.Sprint("p", i+1))
	}
	for range 3 {
		f.longestWait, f.checkpoints = map[string]int64{}, map[string]int{}
		for end := f.now + second; f.now < end; f.now += millisecond {
			for _, uid := range due[f.now%interval] {
				if f.requestedAt[uid] == 0 {
					f.requestedAt[uid] = f.now
				}
				f.step(CheckpointNeeded{Worker: 1, UID: uid, Attempt: 1, After: max(f.barrier[uid], 1)})
			}
			if f.now%fleetTick == 0 {
				f.step(WorkerSeen{Worker: 1})
				f.step(Tick{})
			}
		}
	}
	for _, n := range f.checkpoints {
		checkpoints += n
	}
	return checkpoints
}

// 40% of two CPUs pay for 1,250 checkpoints of 640 µs per second.
func TestRoundsDelayRequestsOnlyIfTheirCheckpointsExceedTheCPUShare(t *testing.T) {
	for _, c := range []struct {
		jobs           int
		interval, wait int64
		least, most    int
	}{
		{DefaultRoundsFrom, 100 * millisecond, fleetTick, 80, 80},
		{100, 100 * millisecond, 2 * fleetTick, 1000, 1000},
		{1000, second, 2 * fleetTick, 950, 1050},
		{100, 10 * millisecond, 3 * fleetTick, 1600, 1700},   // a round takes 60 ms
		{400, 100 * millisecond, 10 * fleetTick, 1600, 2000}, // 240 ms
	} {
		f := newFleet(t, c.jobs)
		if got := f.run(c.jobs, c.interval); got < c.least || got > c.most || len(f.checkpoints) != c.jobs {
			t.Errorf("%+v: got %d checkpoints per second, of %d jobs", c, got, len(f.checkpoints))
		}
		for uid, wait := range f.longestWait {
			if wait > c.wait {
				t.Fatalf("%+v: %s waited for %d µs", c, uid, wait)
			}
		}
	}
}

func TestLargeCheckpointsDelayOnlyTheirOwnJob(t *testing.T) {
	f := newFleet(t, 100)
	f.costs["p1"] = smallCost + 100*millisecond // with its compaction, the whole share for 250 ms
	f.run(100, 100*millisecond)
	for uid, wait := range f.longestWait {
		if uid != "p1" && wait > 2*fleetTick {
			t.Errorf("%s waited for %d µs", uid, wait)
		}
	}
	if got := f.checkpoints["p1"]; got != 4 {
		t.Errorf("the large job took %d checkpoints per second, want 4", got)
	}
}

func TestOnlyUrgentRequestsAreServedBetweenRounds(t *testing.T) {
	f := newFleet(t, DefaultRoundsFrom)
	f.run(DefaultRoundsFrom, 100*millisecond)
	f.now += fleetTick
	f.step(Tick{})
	f.now += fleetTick - millisecond
	for _, urgent := range []bool{false, true} {
		before := f.barrier["p1"]
		if f.step(CheckpointNeeded{Worker: 1, UID: "p1", Attempt: 1, After: before, Urgent: urgent}); f.barrier["p1"] > before != urgent {
			t.Errorf("urgent %t: the last checkpoint went from %d to %d", urgent, before, f.barrier["p1"])
		}
	}
}
