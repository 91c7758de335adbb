package scheduler

import (
	"slices"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Pacing of on-demand checkpoints, in microseconds.
const (
	// MinOnDemandInterval is the shortest interval between the checkpoints of one job.
	MinOnDemandInterval = 10 * millisecond
	// fixedCost is the CPU time of a checkpoint without state: barriers, reports, the manifest, Raft and the publication.
	fixedCost = 2500
	// costFactor scales the time that workers report, to include the compaction of what they wrote.
	costFactor = 2
	// jobPercent is the share of the CPUs for the checkpoints of one job, and for those of all jobs from manyJobs on. A few
	// jobs together get up to twice that, because the intervals of chained pipelines add up.
	jobPercent = 20
	manyJobs   = 20
	// maxPacedCPUs bounds the share, and thereby the rate of commits in the Raft log at 640 per second.
	maxPacedCPUs = 8
	// inFlightPerCPU bounds the average number of checkpoints in flight. It applies if other work takes the CPUs or the disk.
	inFlightPerCPU = 2
	// followerSpeedup shortens the interval after a commit of a job's input views. Those commits are already paced, and the
	// waits of a stack of views would add up.
	followerSpeedup = 4
	// busyFor is how long a job counts as busy after a request.
	busyFor = 2 * second
	// publishDelay is how long a publication waits for the next commit, whose Raft entry it can share.
	publishDelay = 100 * millisecond
	// overtakeAfter is the interval between commits while a sink is unavailable.
	overtakeAfter = second
	// preciseBelow is the interval below which waiting for the next tick would be noticeable.
	preciseBelow = 250 * millisecond
	// From groupFrom busy jobs on, commits are proposed at most once per groupInterval.
	groupFrom     = 50
	groupInterval = 40 * millisecond
	// Above wideChannels channels per worker and shuffle, a job pauses for widePauseFactor times the duration of its last
	// checkpoint, up to maxWidePause.
	wideChannels    = 4096
	widePauseFactor = 3
	maxWidePause    = 60 * second
)

// demand is what the workers of an attempt have requested.
type demand struct {
	// requested, urgent and awaited are the lowest checkpoint IDs that satisfy the newest requests; 0 if there was none.
	requested, urgent, awaited uint64
	requestedAt                int64
	follows                    bool // the next checkpoint contains a commit of another pipeline
	// costs are the highest that a worker reported for each of the last checkpoints. Workers measure elapsed time, which
	// includes every stall of the process or the disk, so the lowest one is the estimate of the CPU time.
	costs       [3]int64
	durations   [3]int64 // of the last checkpoints, from the trigger to the commit
	minInterval int64    // the highest that a worker reported for the last checkpoint
	postponed   int64    // the same, of the parts with Postpones
	publishedAt int64    // when all workers had published the last checkpoint; 0 if they have not
}

// OnDemand enables on-demand checkpoints for pipelines without an explicit interval, and sets the number of CPUs whose
// share they may use. It can be called between any two steps, with 0 while checkpoints are expensive to store.
func (c *Core) OnDemand(cpus int) { c.cpus = int64(min(cpus, maxPacedCPUs)) }

func (c *Core) need(j *job, e CheckpointNeeded) {
	if e.Urgent {
		j.urgent = max(j.urgent, e.After+1)
		return
	}
	if e.Awaited {
		j.awaited = max(j.awaited, e.After+1)
	}
	if j.requestedAt == 0 || c.now-j.requestedAt >= busyFor {
		c.busy++ // until the next tick counts again
	}
	j.requested, j.requestedAt = max(j.requested, e.After+1), c.now
	if c.inRounds() {
		c.round.requesting = with(c.round.requesting, j.uid)
	}
}

// open reports whether no committed checkpoint satisfies a request.
func (j *job) open(request uint64) bool { return j.p.Job.Last != nil && request > j.p.Job.Last.ID }

// paced reports whether pacing replaces the default interval and pause of a job.
func (c *Core) paced(j *job) bool {
	return c.cpus > 0 && j.p.Current.IntervalMs == 0
}

// onDemand reports whether requests that are not urgent cause checkpoints. A revision on trial keeps the full interval,
// because it can be rolled back automatically only until its first checkpoint.
func (c *Core) onDemand(j *job) bool {
	return c.paced(j) && !j.runsTrial()
}

func (j *job) runsTrial() bool { return j.p.Job.Revision == j.p.Current.Number && j.p.OnTrial() }

// frequent reports whether a checkpoint is one of a series of on-demand checkpoints. The final one of an attempt is not,
// so a job that has stopped or sleeps does not depend on the checkpoint log.
func (c *Core) frequent(j *job, cp *checkpoint) bool {
	last := j.p.Job.Last
	if !c.paced(j) || cp.kind == FinalStop || cp.kind == FinalDrain || last == nil {
		return false
	}
	// An overloaded node would fall further behind if the checkpoints of lagging jobs stopped sharing their syncs.
	return c.inRounds() || j.minInterval < c.interval && (last.Logged || j.open(j.requested))
}

// pacedInterval returns the shortest interval between a job's on-demand checkpoints. Each busy job gets an equal part
// of the CPU share, and of the checkpoints in flight.
func (c *Core) pacedInterval(j *job) int64 {
	if c.inRounds() {
		paced := c.atRoundShare(max(c.round.heavy, 1) * j.excessCost())
		return max(min(paced, c.interval), 2*slices.Min(j.durations[:]), j.minInterval, MinOnDemandInterval)
	}
	cpuTime := fixedCost + costFactor*slices.Min(j.costs[:])
	busy := max(c.busy, 1)
	percent := min(busy*jobPercent, 2*jobPercent-jobPercent*min(busy, manyJobs)/manyJobs)
	paced := busy * max(cpuTime*100/percent, slices.Min(j.durations[:])/inFlightPerCPU) / c.cpus
	if j.follows {
		paced /= followerSpeedup
	}
	if paced >= preciseBelow {
		// Jobs that read the same input would otherwise stay in step, and wait for each other at every checkpoint.
		paced = min(paced, c.interval)
		paced += int64(mix(hash(j.uid)+j.ids.First)%uint64(paced/2+1)) - paced/4
	}
	return max(paced, j.minInterval, MinOnDemandInterval)
}

// minPause returns the time from the end of a job's checkpoint to the start of the next, or 0 if the job requires none.
//
// A barrier is sent on every channel, and a shuffle has one channel per pair of tasks. If the checkpoints of a job with
// high parallelism followed each other directly, its barriers would leave almost no CPU time for its records.
func (j *job) minPause() int64 {
	rev, tasks := &j.p.Current, int64(j.p.Job.Slots.Len())
	if rev.PauseMs != 0 || rev.IntervalMs != 0 || tasks*tasks <= wideChannels*int64(len(j.workers)) {
		return rev.PauseMs * millisecond
	}
	return min(widePauseFactor*j.durations[0], maxWidePause)
}

// groupPause returns the time between two groups of commits. The jobs of a group share the syncs of the Raft log and of
// their output. With many busy jobs, the pause is short compared with their interval.
func (c *Core) groupPause() int64 {
	if c.busy < groupFrom || c.inRounds() {
		return 0
	}
	return groupInterval
}

// demanded reports whether a request makes a checkpoint due now. If one becomes due soon, it sets the time for Due.
func (c *Core) demanded(j *job) bool {
	if c.now < j.notBefore {
		return false
	}
	at, interval := j.triggered+MinOnDemandInterval, MinOnDemandInterval
	switch {
	case j.open(j.urgent):
	case j.open(j.requested) && c.onDemand(j):
		interval = c.pacedInterval(j)
		at = max(j.triggered+interval, j.coordinator.ended+j.minPause())
		if c.inRounds() {
			return c.round.open && at <= c.now
		}
	case j.open(j.awaited):
		if interval = max(2*slices.Min(j.durations[:]), j.minInterval, MinOnDemandInterval); j.runsTrial() {
			interval = max(interval, c.interval)
		}
		at = j.triggered + interval
	default:
		return false
	}
	if at > c.now && interval < preciseBelow && (c.dueAt == 0 || at < c.dueAt) {
		c.dueAt = at
	}
	return at <= c.now
}

// Due returns the microseconds until a Tick would trigger an on-demand checkpoint, or false if the regular ticks suffice.
func (c *Core) Due() (us int64, soon bool) { return max(c.dueAt-c.now, 0), c.dueAt != 0 }

// Relaxed reports whether ticks can be a tenth of a second apart, because events and Due drive all jobs.
func (c *Core) Relaxed() bool {
	return !c.hurried && len(c.waiting) == 0 && !c.inRounds() && c.interval >= DefaultInterval
}

// steady reports whether a job runs normally, and takes its checkpoints on demand without waiting for ticks.
func (c *Core) steady(j *job) bool {
	return j.p.Job.State == catalog.JobRunning && j.p.Job.Last != nil && c.onDemand(j) && c.healthy(j) && j.next == nil &&
		len(j.savepoints) == 0 && !j.asked && c.now >= max(j.retryAt, j.notBefore) && j.minPause() == 0 && c.pacedInterval(j) < preciseBelow
}

// countBusy counts the jobs that share the CPU time for checkpoints.
func (c *Core) countBusy() {
	c.busy, c.round.heavy = 0, 0
	for _, uid := range c.awake {
		if j := c.jobs[uid]; j.requestedAt != 0 && c.now-j.requestedAt < busyFor && c.onDemand(j) {
			if c.busy++; j.excessCost() > 0 {
				c.round.heavy++
			}
		}
	}
}

// measure takes what the workers report with their parts of a checkpoint.
func (j *job) measure(cp *checkpoint) {
	copy(j.costs[1:], j.costs[:])
	j.costs[0], j.minInterval, j.postponed = 0, 0, 0
	for _, part := range cp.parts {
		j.costs[0], j.minInterval = max(j.costs[0], part.Cost), max(j.minInterval, part.MinInterval)
		if part.Postpones {
			j.postponed = max(j.postponed, part.MinInterval)
		}
		cp.commit.LastTransaction = max(cp.commit.LastTransaction, part.LastTransaction)
	}
	j.ids.First = max(j.ids.First, cp.commit.LastTransaction+1)
}

// visible reports whether every worker has published the output of the last checkpoint.
func (j *job) visible() bool {
	for _, epoch := range j.workers {
		if j.published[epoch] < j.p.Job.Last.ID {
			return false
		}
	}
	return true
}

// overtakes reports whether a checkpoint stops waiting for the publication of the last one. That is safe, because a sink's
// snapshot contains all of its unpublished output. Restored output must come first, because other tasks may publish it.
func (c *Core) overtakes(j *job, cp *checkpoint) bool {
	return cp.kind == Periodic && cp.commit.Prepared &&
		j.p.Job.Last.Attempt == cp.attempt && !j.visible() && c.now-j.coordinator.ended >= overtakeAfter
}

// sharesEntry reports whether the publication of the last checkpoint waits for the commit of the next one.
func (c *Core) sharesEntry(j *job) bool {
	if j.publishedAt == 0 {
		j.publishedAt = c.now
	}
	if cp := j.current; cp != nil && cp.phase == committing {
		return cp.commit.Published != 0
	}
	return c.onDemand(j) && j.p.Job.State == catalog.JobRunning && len(j.savepoints) == 0 && c.healthy(j) &&
		c.now-j.publishedAt < publishDelay
}
