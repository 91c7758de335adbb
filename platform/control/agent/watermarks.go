package agent

import (
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator"
)

// Sources returns the local progress of the sources that also run on other workers.
func (a *Agent) Sources() []cluster.SourceProgress {
	var out []cluster.SourceProgress
	for _, uid := range a.worker.Jobs() {
		j := a.worker.Job(uid)
		if j == nil {
			continue
		}
		for _, s := range j.SharedSources() {
			p := s.Tracker.Local()
			out = append(out, cluster.SourceProgress{
				SourceID: cluster.SourceID{UID: uid, Attempt: s.Attempt, Operator: s.Operator}, Watermark: p.Watermark, Stored: p.Stored, Records: p.Records,
			})
		}
	}
	return out
}

// RemoteSources passes the progress of other workers to the source tasks.
func (a *Agent) RemoteSources(sources []cluster.SourceProgress) {
	for _, p := range sources {
		j := a.worker.Job(p.UID)
		if j == nil {
			continue
		}
		for _, s := range j.SharedSources() {
			if s.Operator == p.Operator && s.Attempt == p.Attempt {
				s.Tracker.SetRemote(operator.SourceProgress{Watermark: p.Watermark, Stored: p.Stored, Records: p.Records}, j.Now().UnixMicro())
			}
		}
	}
}
