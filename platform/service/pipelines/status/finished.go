package status

import (
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/raftmeta/catalog"
	"time"
)

// sampleFinal stores the final metrics of a finished job while its workers still report them.
func (s *Service) sampleFinal(p *catalog.Pipeline) {
	if !justFinished(p, s.Options.Clock()) {
		return
	}
	tasks := s.Options.Tasks.Tasks(p.UID, p.Job.Attempt)
	l := &s.live
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.follow(p)
	if h == nil {
		h = &lately{attempt: p.Job.Attempt}
		l.jobs[p.UID] = h
	}
	if len(tasks) >= len(h.tasks) { // workers discard them at different times
		h.tasks, h.samples = tasks, nil
	}
}

func justFinished(p *catalog.Pipeline, now time.Time) bool {
	return p.Job.State == catalog.JobFinished && now.Sub(time.UnixMicro(p.Job.Since)) < cluster.FinalNumbersRetention
}

// finishedJobs returns the finished pipelines as of the last call of running.
func (l *live) finishedJobs() []*catalog.Pipeline {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.finished
}
