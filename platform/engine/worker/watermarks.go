package worker

import (
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// SharedSource is a source of a region that also runs on other workers.
type SharedSource struct {
	Operator string
	Attempt  uint64 // in which the region started
	Tracker  *operator.SourceTracker
}

// SharedSources returns the sources whose progress must be exchanged with other workers.
func (j *Job) SharedSources() []SharedSource {
	j.mu.Lock()
	defer j.mu.Unlock()
	var out []SharedSource
	for _, r := range j.regions {
		if r.watermarks.Peers == 0 {
			continue
		}
		for id, tracker := range r.watermarks.Sources {
			out = append(out, SharedSource{Operator: id, Attempt: r.start.Attempt, Tracker: tracker})
		}
	}
	return out
}

// peers returns the number of other workers that run tasks of a region.
func (s *Start) peers(g jobgraph.Region) int {
	others := map[uint64]bool{}
	for _, stage := range g.Stages {
		for _, slot := range s.Slots[:min(len(s.Slots), s.Graph.Stages[stage].Parallelism)] {
			if slot.Epoch != s.Self {
				others[slot.Epoch] = true
			}
		}
	}
	return len(others)
}

// Now returns the time of the clock that the job's tasks use.
func (j *Job) Now() time.Time { return j.options.Clock() }
