package scheduler

const (
	// freshnessMargin is the part of the freshness interval, in percent, by which a job wakes early. A further part of up to
	// that size differs between jobs and refreshes, so that jobs that were created together drift apart.
	freshnessMargin = 8
	// minFreshnessMargin covers the start of a job.
	minFreshnessMargin = second / 2
	// maxPass is the duration from which a pass may have ended before its backlog; see source.MaxCatchUp.
	maxPass = 600 * second
)

// wakeAt returns the wall-clock time at which a job that has stopped to sleep must run, or 0 if it has no work.
func (j *job) wakeAt() int64 {
	last, at := j.p.Job.Last, int64(0)
	if j.rest.input {
		at = 1
	} else if last != nil {
		at = last.NextTimer
	}
	interval := j.p.Freshness().Ms * millisecond
	if at == 0 || interval == 0 || last == nil || j.rest.pass >= maxPass {
		return at
	}
	// The last pass read the input from before its start, and the next one takes about as long.
	margin := interval / 100 * freshnessMargin
	jitter := int64(mix(hash(j.uid)+last.ID) % uint64(margin+1))
	return max(at, last.Time+interval-max(margin, minFreshnessMargin)-jitter-2*j.rest.pass)
}

// overdue reports whether a job that has stopped to sleep must run. It uses wall-clock time, as tasks do.
func (c *Core) overdue(j *job) bool {
	at := j.wakeAt()
	return j.rest.news || at != 0 && at <= c.at()
}

// passEnds reports whether a running job can stop now. Its sources delay the final barrier until they have read their backlog.
func (c *Core) passEnds(j *job) bool {
	return j.p.Freshness().OnePass && c.now >= j.wakeful && len(j.savepoints) == 0
}
