package status

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/history"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestEachPipelineEventIsRecordedOnce(t *testing.T) {
	running := func(change func(*catalog.Pipeline)) *catalog.Pipeline {
		p := &catalog.Pipeline{Desired: catalog.DesiredRunning, Current: catalog.Revision{Number: 3, Applied: 30}, Job: catalog.Job{State: catalog.JobRunning, Attempt: 5, Restarts: 2, Since: 50, Error: &catalog.JobError{At: 40, Text: "old"}}}
		change(p)
		return p
	}
	same := func(*catalog.Pipeline) {}
	for name, c := range map[string]struct {
		change func(*catalog.Pipeline)
		want   []history.Event
	}{
		"a checkpoint": {func(p *catalog.Pipeline) { p.Job.Last = &catalog.Checkpoint{ID: 7} }, nil},
		"another revision": {func(p *catalog.Pipeline) { p.Current.Number, p.Current.Applied = 4, 60 },
			[]history.Event{{Kind: history.Revised, At: 60, Revision: 4, Attempt: 5}}},
		"a failure that restarts": {func(p *catalog.Pipeline) {
			p.Job.State, p.Job.Error = catalog.JobRestarting, &catalog.JobError{At: 70, Text: "new"}
			p.Job.Restarts++
		}, []history.Event{{Kind: history.Restarted, At: 70, Text: "new", Revision: 3, Attempt: 5}}},
		"a lost worker": {func(p *catalog.Pipeline) { p.Job.Restarts, p.Job.Since = 3, 80 },
			[]history.Event{{Kind: history.Restarted, At: 80, Text: "a worker was lost", Revision: 3, Attempt: 5}}},
		"a failure for good": {func(p *catalog.Pipeline) {
			p.Job.State, p.Job.Error = catalog.JobFailed, &catalog.JobError{At: 90, Text: "bad"}
		}, []history.Event{{Kind: history.Failed, At: 90, Text: "bad", Revision: 3, Attempt: 5}}},
		"a stop": {func(p *catalog.Pipeline) { p.Desired = catalog.DesiredStopped },
			[]history.Event{{Kind: history.Stopped, At: 50, Revision: 3, Attempt: 5}}},
	} {
		got := happened(running(same), running(c.change))
		if len(got) != len(c.want) || len(got) > 0 && got[0] != c.want[0] {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// An interrupted job waits first, and its restart is counted with its next attempt.
func TestADelayedRestartIsRecordedOnce(t *testing.T) {
	running := &catalog.Pipeline{Job: catalog.Job{State: catalog.JobRunning, Attempt: 1, Since: 10}}
	waiting := &catalog.Pipeline{Job: catalog.Job{State: catalog.JobRestarting, Attempt: 1, Since: 20, Error: &catalog.JobError{At: 20, Text: "worker w1 was lost"}}}
	again := &catalog.Pipeline{Job: catalog.Job{State: catalog.JobStarting, Attempt: 2, Since: 30, Restarts: 1, Error: waiting.Job.Error}}
	got := append(happened(running, waiting), happened(waiting, again)...)
	if len(got) != 1 || got[0].Text != "worker w1 was lost" {
		t.Errorf("it is told as %+v", got)
	}
}

// The counters of tasks are reset with each attempt, but the totals are not.
func TestTaskCountersAreSummedAcrossRestarts(t *testing.T) {
	now := time.Unix(1000, 0)
	m := meters{began: now, jobs: map[string]*meter{}}
	task := func(read, written uint64, busy time.Duration) []cluster.TaskNumbers {
		return []cluster.TaskNumbers{{Busy: busy, Operators: []cluster.OperatorNumbers{
			{ID: "in", Kind: source.Kind, RecordsOut: read, Lag: 9}, {ID: "out", Kind: sink.Kind, RecordsIn: written}, {ID: "dead_letters", Kind: sink.Kind, RecordsIn: 5, DeadLetters: 0},
		}}}
	}
	p := &catalog.Pipeline{UID: "p", Job: catalog.Job{Attempt: 1, Since: now.Add(-time.Minute).UnixMicro(), Regions: []uint64{1}}}
	read, written := float32(0), float32(0)
	look := func(tasks []cluster.TaskNumbers) history.Point {
		now = now.Add(time.Second)
		out := m.read(p, tasks, now)
		m.sweep()
		read, written = read+out.Read, written+out.Written
		return out
	}
	look(task(500, 50, time.Hour)) // counted by an earlier leader
	if out := look(task(600, 60, time.Hour+time.Second/2)); out.Busy != 0.5 || out.Lag != 9 {
		t.Errorf("%+v", out)
	}
	p.Job.Attempt = 2
	look(task(700, 10, 0)) // more than before, although the task has restarted
	look(task(750, 15, 0))
	if read != 850 || written != 25 {
		t.Errorf("%g were read and %g written, want 850 and 25", read, written)
	}
	m.sweep()
	m.sweep()
	if len(m.jobs) != 0 {
		t.Error("a job that is gone is still known")
	}
}
