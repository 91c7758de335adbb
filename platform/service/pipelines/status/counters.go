package status

import (
	"maps"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// counters are the totals of an operator's tasks.
type counters struct {
	kind                                                        string
	recordsIn, recordsOut, bytesIn, bytesOut, late, deadLetters uint64
	canary, others                                              *weirv1.CodeNumbers // nil if all keys had the same code
}

func (c *counters) add(o *cluster.OperatorNumbers) {
	c.kind = o.Kind
	c.recordsIn += o.RecordsIn
	c.recordsOut += o.RecordsOut
	c.bytesIn += o.BytesIn
	c.bytesOut += o.BytesOut
	c.late += o.Late
	c.deadLetters += o.DeadLetters
	if o.Codes != nil {
		c.canary, c.others = with(c.canary, o.Codes.Canary), with(c.others, o.Codes.Others)
	}
}

// follow switches to a job's current attempt. An attempt that starts because the job woke up continues the counts of
// the attempt that went to sleep. The caller holds the lock.
func (l *live) follow(p *catalog.Pipeline) *lately {
	h, job := l.jobs[p.UID], &p.Job
	if h == nil {
		return nil
	}
	if h.attempt != job.Attempt {
		next := &lately{attempt: job.Attempt, revision: job.Revision}
		if p.Current.SleepMs > 0 && h.attempt+1 == job.Attempt && h.restarts == job.Restarts && (h.revision == job.Revision || h.slept && p.Current.Covers(h.revision)) {
			next.counted = h.counted.with(h.tasks)
		}
		h = next
		l.jobs[p.UID] = h
	}
	if h.revision != 0 && h.revision != job.Revision && !p.Current.Covers(h.revision) {
		h.counted = h.counted.ofOneCode()
	}
	h.restarts, h.revision = job.Restarts, job.Revision
	return h
}

// counts are the counters by operator.
type counts map[string]counters

// ofOneCode drops the separate counts of a canary's two versions, because another revision compares other versions.
func (c counts) ofOneCode() counts {
	out := counts{}
	for id, sum := range c {
		sum.canary, sum.others = nil, nil
		out[id] = sum
	}
	return out
}

// with returns the sum of c and the counters of tasks. It does not modify c.
func (c counts) with(tasks []cluster.TaskNumbers) counts {
	out := counts{}
	maps.Copy(out, c)
	for i := range tasks {
		for k := range tasks[i].Operators {
			o := &tasks[i].Operators[k]
			sum := out[o.ID]
			sum.add(o)
			out[o.ID] = sum
		}
	}
	return out
}

// before returns the counts of earlier attempts, accumulated across sleeps, and the last metrics of a job that sleeps
// or has finished.
func (l *live) before(p *catalog.Pipeline) (counts, []cluster.TaskNumbers) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.follow(p)
	switch {
	case h == nil:
		return nil, nil
	case p.Job.State == catalog.JobDormant, p.Job.State == catalog.JobFinished:
		return h.counted, h.tasks
	}
	return h.counted, nil
}
