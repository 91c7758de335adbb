package scheduler

import (
	"slices"
)

// DefaultRoundsFrom is the number of busy jobs from which rounds pay off.
const DefaultRoundsFrom = 8

// Pacing of rounds, in microseconds.
const (
	// roundCost is the CPU time of a small checkpoint in a round, and roundPercent is their share of the CPUs.
	roundCost    = 480
	roundPercent = 40
	// smallCost is the highest cost that a worker can report for a checkpoint that roundCost covers.
	smallCost = millisecond
	// maxScanInterval limits the time between two scans of all jobs, which grows by scanCost per busy job.
	scanCost        = 500
	maxScanInterval = 200 * millisecond
)

// round paces the checkpoints that share their syncs and Raft entries. A round pays only for the checkpoints that it starts,
// so jobs that rarely have output do not delay the others. A job with large checkpoints has a longer interval of its own.
type round struct {
	open       bool     // this step starts a round
	at         int64    // the earliest time of the next one
	triggered  int64    // the checkpoints that this one has started
	scanAt     int64    // the time of the next scan
	requesting []string // the sorted UIDs of the jobs with open requests
	heavy      int64    // the busy jobs whose checkpoints exceed smallCost
}

// RoundsFrom makes this many busy jobs, or more, take their checkpoints together at ticks. 0 disables rounds. It is called
// before the first step.
func (c *Core) RoundsFrom(jobs int) { c.roundsFrom = int64(jobs) }

// inRounds reports whether on-demand checkpoints start only at ticks.
func (c *Core) inRounds() bool {
	return c.roundsFrom > 0 && c.cpus > 0 && c.busy >= c.roundsFrom
}

// atRoundShare returns the time in which the rounds' share of the CPUs provides some CPU time.
func (c *Core) atRoundShare(cpuTime int64) int64 { return cpuTime * 100 / roundPercent / c.cpus }

// excessCost estimates the CPU time of a job's checkpoints that roundCost does not cover.
func (j *job) excessCost() int64 { return costFactor * max(slices.Min(j.costs[:])-smallCost, 0) }

// awaitsRound reports whether a job has a request that no checkpoint has been started for. j can be nil.
func (c *Core) awaitsRound(j *job) bool {
	return j != nil && j.open(j.requested) && (j.current == nil || j.current.id < j.requested) && c.onDemand(j) &&
		j.p.Job.State.HasTasks()
}

// tickRound starts a round if the earlier ones are paid for, and a scan if one is due.
func (c *Core) tickRound() {
	r := &c.round
	r.open, r.triggered = c.now >= r.at, 0
	if c.now >= r.scanAt {
		r.scanAt = c.now + min(c.busy*scanCost, maxScanInterval) - tickSlack
		c.scan()
		for _, uid := range c.awake { // requests can precede the rounds, or the first checkpoint
			if c.awaitsRound(c.jobs[uid]) {
				r.requesting = with(r.requesting, uid)
			}
		}
	}
	if !r.open {
		return
	}
	r.requesting = slices.DeleteFunc(r.requesting, func(uid string) bool {
		j := c.jobs[uid]
		if c.awaitsRound(j) {
			c.reconcile(j)
		}
		return !c.awaitsRound(j)
	})
	// The part of a tick that the last round has not used counts for this one.
	r.open, r.at = false, max(r.at, c.now-2*tickSlack)+min(c.atRoundShare(r.triggered*roundCost), c.interval)
}
