package agent

import (
	"maps"
	"time"

	"github.com/weirstream/weir/platform/control/cluster"
)

// finishedJob holds the final metrics of a job whose input has ended.
type finishedJob struct {
	cluster.JobNumbers
	expires time.Time
}

// keepFinal stores the metrics of a job that is about to be removed, if its input has ended. The
// leader samples metrics once per second and would otherwise miss the end of the job, or all of it.
func (a *Agent) keepFinal(uid string) {
	j := a.worker.Job(uid)
	if j == nil || !j.Told().Ended {
		return
	}
	final := cluster.JobNumbers{UID: uid, Attempt: j.Attempt(), Tasks: a.Tasks(uid, j.Attempt())}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.finished[uid] = finishedJob{final, time.Now().Add(cluster.FinalNumbersRetention)}
}

// finalNumbers returns the metrics of recently finished jobs, and discards older ones.
func (a *Agent) finalNumbers() (out []cluster.JobNumbers) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(a.finished, func(_ string, j finishedJob) bool { return now.After(j.expires) })
	for uid, j := range a.finished {
		if a.jobs[uid] == nil {
			out = append(out, j.JobNumbers)
		}
	}
	return out
}

// finalTasks returns the metrics of an attempt that finished recently, or nil.
func (a *Agent) finalTasks(uid string, attempt uint64) []cluster.TaskNumbers {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j := a.finished[uid]; j.Attempt == attempt {
		return j.Tasks[:len(j.Tasks):len(j.Tasks)] // callers append to it
	}
	return nil
}
