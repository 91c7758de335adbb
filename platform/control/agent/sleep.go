package agent

import (
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/worker"
)

// stillFor is how long a job must have nothing to do for sleep to be worthwhile.
const stillFor = 5 * time.Second

// still reports whether a job's tasks on this worker are idle and no timer is due soon. A compaction keeps the job awake:
// sleep would abandon it after every wake, until the segments reach the number at which the sources pause.
func still(j *worker.Job) bool {
	for _, t := range j.Tasks() {
		if !t.Still(stillFor) {
			return false
		}
		for _, m := range t.Meters() {
			if m.MessagesWaiting.Load() > 0 || m.RequestsInFlight.Load() > 0 || m.LoopBytes.Load() > 0 || m.PendingRows.Load() {
				return false
			}
		}
	}
	return !j.Compacting()
}

// The pace of fast polling after a job has woken up or restarted for a new revision. Users are waiting for its output
// then, and exactly-once output waits for the checkpoint that the job's first progress triggers.
const (
	hurryEvery = time.Millisecond
	// hurryBackoff divides the elapsed time to give the next interval, so that a job without input costs few polls.
	hurryBackoff = 16
	hurryLimit   = time.Second
)

// hurry reports the first progress of an attempt immediately.
func (a *Agent) hurry(uid string, attempt uint64) {
	for start := time.Now(); time.Since(start) < hurryLimit; {
		if !backoff.Sleep(a.ctx, max(hurryEvery, time.Since(start)/hurryBackoff)) {
			return
		}
		j := a.worker.Job(uid)
		if j == nil || j.Attempt() != attempt {
			return
		}
		if progress(j) > 0 {
			a.leader.Wake()
			return
		}
	}
}
