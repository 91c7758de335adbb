package status

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Most pipelines sleep occasionally, which resets the counters of their tasks.
func TestCanaryCountersAreSummedAcrossSleep(t *testing.T) {
	tasks := []cluster.TaskNumbers{{Operators: []cluster.OperatorNumbers{{ID: "count", Codes: &cluster.Codes{Canary: cluster.Code{Records: 5, DeadLetters: 1, Nanos: 10}, Others: cluster.Code{Records: 95}}}}}}
	l := live{jobs: map[string]*lately{}}
	p := &catalog.Pipeline{UID: "p", Current: catalog.Revision{Number: 2, SleepMs: 1}, Job: catalog.Job{State: catalog.JobRunning, Attempt: 1, Revision: 2}}
	l.jobs["p"] = &lately{attempt: 1, revision: 2, tasks: tasks}
	for attempt := range uint64(3) {
		p.Job.Attempt = attempt + 1
		sum, _ := l.before(p)
		if got := sum["count"]; got.canary.GetRecords() != 5*attempt || got.canary.GetDeadLetters() != attempt || got.others.GetRecords() != 95*attempt {
			t.Errorf("attempt %d goes on from %+v", attempt+1, got)
		}
		l.jobs["p"].tasks = tasks
	}
	p.Current.Number, p.Job.Revision = 3, 3 // while the tasks keep running
	if sum, _ := l.before(p); sum["count"].canary != nil {
		t.Errorf("another revision compares %+v", sum["count"])
	}
}

func TestRatesCoverTheLastSeconds(t *testing.T) {
	l := live{jobs: map[string]*lately{}}
	id := taskID{stage: 1}
	at := func(seconds int, busy time.Duration) sample {
		return sample{at: time.Unix(int64(seconds), 0), spent: []spent{{task: id, busy: busy, waited: busy / 4}}}
	}
	if busy, _ := l.rates("p", 1, at(0, 0)); len(busy) != 0 {
		t.Errorf("a rate without samples: %v", busy)
	}
	// Idle for ten seconds, then busy half of the time: only the last five samples count.
	for s := range 10 {
		l.note("p", 1, at(s, 0))
	}
	for s := range 5 {
		l.note("p", 1, at(10+s, time.Duration(s)*time.Second/2))
	}
	busy, waited := l.rates("p", 1, at(15, 2500*time.Millisecond))
	if busy[id] != 0.375 || waited[id] != 0.125 { // busy for 2.5 s of 5 s, and waiting for 25% of that
		t.Errorf("busy %v, waited %v", busy[id], waited[id])
	}
	if busy, _ := l.rates("p", 2, at(16, 0)); len(busy) != 0 {
		t.Errorf("another attempt has the rates of the old one: %v", busy)
	}
}

func TestAFewPipelinesStartWithoutInput(t *testing.T) {
	l := live{}
	for i := range crowd + 3 {
		if crowded := l.begin(); crowded != (i >= crowd) {
			t.Errorf("pipeline %d begins in a crowd: %t", i, crowded)
		}
	}
	l.running(&catalog.State{Revision: 1}) // they sleep by now
	if l.begin() {
		t.Error("nobody has tasks, and that is a crowd")
	}
}
