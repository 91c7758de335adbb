package agent

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// While NATS is unavailable, an attempt waits for it instead of starting and failing.
// Failed attempts are retried with increasing backoff, which could delay recovery
// by up to a minute after NATS becomes available again.
const (
	reachLimit    = 2 * time.Second // timeout of one probe
	reachEvery    = 200 * time.Millisecond
	reachPatience = 100 * time.Second // after this time, the attempt starts and reports the connection error
)

// lane reconciles one pipeline with its desired state, one step at a time. Only the
// latest desired state is applied, and pipelines do not wait for each other.
type lane struct {
	want  *wish // nil if no task of the pipeline should run on this worker
	fresh bool
	busy  bool
}

type wish struct {
	epoch uint64
	cluster.Assigned
}

// Assign applies the leader's assignments for this worker.
func (a *Agent) Assign(epoch uint64, u cluster.Update) {
	for _, p := range u.Assigned {
		a.options.Memory.Namespace(p.Pipeline.Namespace).SetLimits(memory.Limits(p.Memory))
		if a.options.Quotas != nil {
			a.options.Quotas.Of(p.Pipeline.Namespace).Limit(quota.Limits{Share: p.Guests.Share, MemoryBytes: p.Guests.MemoryBytes})
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if u.Resync {
		named := map[string]bool{}
		for _, p := range u.Assigned {
			named[p.Pipeline.UID] = true
		}
		for uid, l := range a.lanes {
			if l.want != nil && !named[uid] {
				a.wish(uid, nil)
			}
		}
	}
	for _, uid := range u.Gone {
		a.wish(uid, nil)
	}
	for _, p := range u.Assigned {
		a.wish(p.Pipeline.UID, &wish{epoch, p})
	}
}

// wish sets the desired state of a pipeline and starts reconciling it, unless that is already in progress.
func (a *Agent) wish(uid string, w *wish) {
	l := a.lanes[uid]
	if l == nil {
		if w == nil {
			return
		}
		l = &lane{}
		a.lanes[uid] = l
	}
	l.want, l.fresh = w, true
	if !l.busy {
		l.busy = true
		a.driving.Go(func() { a.drive(uid, l) })
	}
}

func (a *Agent) drive(uid string, l *lane) {
	for {
		a.mu.Lock()
		if !l.fresh {
			l.busy = false
			if l.want == nil {
				delete(a.lanes, uid)
			}
			a.mu.Unlock()
			return
		}
		l.fresh = false
		w, j := l.want, a.jobs[uid]
		a.mu.Unlock()
		switch {
		case w == nil:
			a.stop(uid)
		case w.Pipeline.Job.State == catalog.JobRestarting:
			a.worker.Keep(uid, w.Pipeline.Job.Regions)
		case j == nil || j.attempt < w.Pipeline.Job.Attempt:
			if a.await(w, l) {
				a.start(a.ctx, w)
			}
		default:
			a.committed(w.Pipeline, j)
			a.compact(w, j.attempt)
		}
	}
}

// await waits until NATS is reachable or the wait times out. It returns false if the desired state changes first.
func (a *Agent) await(w *wish, l *lane) bool {
	if a.options.Reachable == nil {
		return true
	}
	for begin, told := time.Now(), false; ; told = true {
		ctx, cancel := context.WithTimeout(a.ctx, reachLimit)
		err := a.options.Reachable(ctx)
		cancel()
		if err == nil || a.ctx.Err() != nil || time.Since(begin) > reachPatience {
			return true
		}
		if !told {
			a.options.Log.Warn("NATS is unavailable; the tasks will start when it responds", "pipeline", catalog.Key(w.Pipeline.Namespace, w.Pipeline.Name), "error", err)
		}
		backoff.Sleep(a.ctx, reachEvery) // the next iteration detects a shutdown
		a.mu.Lock()
		fresh := l.fresh
		a.mu.Unlock()
		if fresh {
			return false
		}
	}
}

// StopAll stops all tasks when the worker loses its registration or the process shuts down.
func (a *Agent) StopAll(string) {
	a.mu.Lock()
	for uid := range a.lanes {
		a.wish(uid, nil)
	}
	a.mu.Unlock()
	a.worker.Close() // stops all tasks together; the lanes only clean up afterward
	a.driving.Wait()
}

func (a *Agent) committed(p *catalog.Pipeline, j *job) {
	last := p.Job.Last
	a.mu.Lock()
	news := last != nil && last.ID > j.last && last.Attempt == j.attempt
	if news {
		j.last = last.ID
	}
	a.mu.Unlock()
	if news && failpoint.Hit(failpoint.CommitNoticed) == nil {
		a.worker.Committed(p.UID, j.attempt, last.ID)
		if !last.Logged {
			a.keep(p.UID, j, *last)
		}
	}
	a.worker.Durable(p.UID, j.attempt, p.Job.Durable().ID)
}

func (a *Agent) stop(uid string) {
	a.keepFinal(uid)
	a.worker.Stop(uid)
	a.worker.Forget(uid)
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.jobs, uid)
	delete(a.stuck, uid)
}
