package scheduler

import (
	"cmp"
	"container/heap"
	"errors"
	"slices"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// A job that has been idle for the time that its revision specifies stops at a final checkpoint, whose output is published. A
// listener then subscribes to the job's inputs, and checks whether new input already exists. That order ensures that no input
// is missed in between. The job releases its slots only if there is none. Later input, a timer or a new revision wakes it.

// listenLimit is the timeout of the check for new input. After it, the job restarts and detects any problem itself.
const listenLimit = 10 * second

// blindFor is how long a job stays awake after the check for new input has failed.
const blindFor = 600 * second

// rest is the leader's state for deciding whether a job can sleep or keep sleeping.
type rest struct {
	still map[uint64]bool // by worker
	moved uint64          // over all workers
	since int64           // the time of the last activity

	listens int64 // when the listener started; 0 if there is none
	looked  bool  // there was no input when the listener started
	news    bool  // the job must run immediately
	input   bool  // the listener has found input
	blind   bool  // the check for input failed

	started, pass int64 // when the attempt began, and how long its single pass took
	alarm         int64 // the time of the newest alarm
}

// seen records a worker's report.
func (r *rest) seen(worker uint64, still bool, moved uint64, now int64) {
	if !still || moved != r.moved {
		r.since = now
	}
	r.still[worker], r.moved = still, moved
}

func (r *rest) called(e Called) {
	r.looked, r.blind = true, e.Blind
	r.news = r.news || e.News && !e.Blind && !e.Deferrable
	r.input = r.input || e.News && !e.Blind
}

// idle reports whether a running job has been idle long enough to sleep.
func (c *Core) idle(j *job) bool {
	return c.passEnds(j) || c.can(j) && c.now-j.rest.since >= j.p.Current.SleepMs*millisecond
}

// can reports whether a running job is currently idle.
func (c *Core) can(j *job) bool {
	return j.p.Current.SleepMs > 0 && c.now >= j.wakeful && c.all(j, j.rest.still) && j.current == nil && !j.asked && len(j.savepoints) == 0 && !j.p.Job.Unpublished()
}

// makeRoom frees slots by putting as many jobs to sleep as are waiting for slots, starting with those that have been idle
// longest. It runs once per tick.
func (c *Core) makeRoom(waiting *job, refusal error) {
	if c.now == c.roomAt {
		return
	}
	c.roomAt = c.now
	var full *NamespaceSlotsError
	own := errors.As(refusal, &full) // then only slots of its own namespace help
	missing := 1
	for _, uid := range c.waiting {
		if j := c.jobs[uid]; j != waiting && (!own || j.p.Namespace == waiting.p.Namespace) {
			missing++
		}
		if missing > len(c.awake) {
			break // no more jobs could sleep
		}
	}
	var idle []*job
	for _, uid := range c.awake {
		j := c.jobs[uid]
		switch job := &j.p.Job; {
		case j == waiting, own && j.p.Namespace != waiting.p.Namespace:
		case j.waiting != "":
			missing++
		case job.State == catalog.JobStopping && job.Rests:
			missing--
		case job.State == catalog.JobRunning && j.pending == 0 && c.can(j):
			idle = append(idle, j)
		}
	}
	slices.SortStableFunc(idle, func(a, b *job) int { return cmp.Compare(a.rest.since, b.rest.since) })
	for _, j := range idle[:min(max(missing, 0), len(idle))] {
		c.move(j, &catalog.SetJobState{To: catalog.JobStopping, Rest: true})
	}
}

// yields reports whether any job with slots can sleep, and so may eventually free them.
func (c *Core) yields() bool {
	return slices.ContainsFunc(c.awake, func(uid string) bool {
		j := c.jobs[uid]
		return j.p.Current.SleepMs > 0 && j.p.Job.Slots.Len() > 0
	})
}

// listen starts the listener for a job's inputs, unless it is already running.
func (c *Core) listen(j *job) {
	if j.rest.listens == 0 {
		j.rest.listens = c.now
		l := Listen{UID: j.uid, Attempt: j.p.Job.Attempt, Graph: j.p.Current.Graph}
		if last := j.p.Job.Last; last != nil { // otherwise it was created asleep
			l.Checkpoint = *last
		}
		c.act(l)
	}
}

func (c *Core) hush(j *job) {
	if j.rest.listens != 0 {
		j.rest.listens = 0
		c.act(Hush{UID: j.uid})
	}
}

// fallAsleep puts a stopped job to sleep, unless it has work to do.
func (c *Core) fallAsleep(j *job) {
	if j.rest.listens == 0 && j.p.Freshness().OnePass {
		j.rest.pass = c.now - j.rest.started
		if j.p.Job.Failures > 0 { // the job never runs for HealthyAfter
			c.propose(forHealth, j.uid, &catalog.ResetFailures{At: c.at(), UID: j.uid, Attempt: j.p.Job.Attempt})
		}
	}
	c.listen(j)
	switch last := j.p.Job.Last; {
	case j.rest.blind, c.now-j.rest.listens > listenLimit:
		j.wakeful = c.now + blindFor
		c.start(j)
	case c.overdue(j):
		c.start(j)
	case j.rest.looked:
		j.pending = c.propose(forJob, j.uid, &catalog.PutToSleep{At: c.at(), UID: j.uid, Attempt: j.p.Job.Attempt, Checkpoint: last.ID, NextTimer: last.NextTimer})
	}
}

// dormant wakes a sleeping job when it has work to do.
func (c *Core) dormant(j *job, wanted bool) {
	switch {
	case !wanted:
		c.hush(j)
		c.move(j, &catalog.SetJobState{To: catalog.JobStopped})
	case j.p.Job.Revision != j.p.Current.Number, j.p.AwaitsResync(), c.overdue(j), j.p.Job.Last == nil && len(j.savepoints) > 0:
		c.start(j)
	default:
		c.listen(j) // a new leader has no listener yet
		c.alarm(j)
	}
}

// sound reports whether only a job's own events or its alarm can require an action for it.
func (c *Core) sound(j *job) bool {
	if j.pending != 0 || len(j.savepoints) > 0 || c.now < j.retryAt {
		return false
	}
	job, wanted := &j.p.Job, j.wanted()
	switch job.State {
	case catalog.JobDormant:
		return wanted && job.Revision == j.p.Current.Number && !j.p.AwaitsResync() && j.rest.listens != 0 && !c.overdue(j)
	case catalog.JobStopped:
		return !wanted
	case catalog.JobFailed:
		return wanted
	}
	return job.State == catalog.JobFinished
}

// alarms is a heap of the timers of sleeping jobs, earliest first. The alarm of a job that has since been woken has no effect.
type alarms []alarm

type alarm struct {
	at  int64
	uid string
}

func (a alarms) Len() int           { return len(a) }
func (a alarms) Less(i, k int) bool { return a[i].at < a[k].at }
func (a alarms) Swap(i, k int)      { a[i], a[k] = a[k], a[i] }
func (a *alarms) Push(x any)        { *a = append(*a, x.(alarm)) }

// Pop implements heap.Interface.
func (a *alarms) Pop() any {
	last := (*a)[len(*a)-1]
	*a = (*a)[:len(*a)-1]
	return last
}

// alarm schedules the next run of a sleeping job.
func (c *Core) alarm(j *job) {
	if at := j.wakeAt(); at != 0 && at != j.rest.alarm {
		j.rest.alarm = at
		heap.Push(&c.alarms, alarm{at, j.uid})
	}
}

// Wait returns the microseconds until the scheduler must run again without an event. If busy is
// true, it must run at every tick.
func (c *Core) Wait() (us int64, busy bool) {
	if busy = len(c.awake) > 0 || len(c.waiting) > 0; busy || len(c.alarms) == 0 {
		return second, busy
	}
	return c.alarms[0].at - c.at(), false
}

// ring wakes the jobs whose timers are due.
func (c *Core) ring() {
	for len(c.alarms) > 0 && c.alarms[0].at <= c.at() {
		uid := heap.Pop(&c.alarms).(alarm).uid
		if j := c.jobs[uid]; j != nil {
			c.reconcile(j)
		}
	}
}

// queues reports whether only a free slot or a job's own events can require an action for it.
func (c *Core) queues(j *job) bool {
	switch j.p.Job.State {
	case catalog.JobCreated, catalog.JobStopped, catalog.JobDormant:
		return j.waiting != "" && len(j.savepoints) == 0 && c.now >= j.retryAt
	}
	return false
}

// queue appends a job to the queue of jobs that wait only for slots, or removes it. The queue is FIFO, so no job starves when
// one record wakes thousands.
func (c *Core) queue(j *job, in bool) {
	switch {
	case in == (j.turn != 0):
	case in:
		c.turns++
		j.turn = c.turns
		c.waiting = append(c.waiting, j.uid)
	default:
		at, _ := slices.BinarySearchFunc(c.waiting, j.turn, func(uid string, turn uint64) int { return cmp.Compare(c.jobs[uid].turn, turn) })
		c.waiting = slices.Delete(c.waiting, at, at+1)
		j.turn = 0
	}
}

// put adds a UID to a sorted list, or removes it.
func put(list []string, uid string, in bool) []string {
	if in {
		return with(list, uid)
	}
	return without(list, uid)
}

// with inserts a UID into a sorted list unless it is present.
func with(list []string, uid string) []string {
	at, there := slices.BinarySearch(list, uid)
	if there {
		return list
	}
	return slices.Insert(list, at, uid)
}

func without(list []string, uid string) []string {
	at, there := slices.BinarySearch(list, uid)
	if !there {
		return list
	}
	return slices.Delete(list, at, at+1)
}
