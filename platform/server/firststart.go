package server

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// firstStartInterval limits the rate at which a namespace's pipelines are started without input.
const firstStartInterval = time.Second

// runFirstStarts wakes each pipeline that was created asleep once, so that its startup errors appear without input. It
// returns when ctx is canceled. See ADR 61.
func (s *process) runFirstStarts(ctx context.Context) {
	var settled *catalog.State // contains no such pipeline
	for backoff.Sleep(ctx, firstStartInterval) {
		view := s.node.View()
		if view == settled || !s.node.Leads() {
			continue
		}
		next := oldestUnstarted(view)
		if len(next) == 0 {
			settled = view
		}
		for _, p := range next {
			s.controller.Tell(scheduler.Called{UID: p.UID, News: true})
		}
	}
}

// oldestUnstarted returns a pipeline by namespace. It stays the oldest until it has started, so at most one waits for slots.
func oldestUnstarted(view *catalog.State) map[string]*catalog.Pipeline {
	oldest := map[string]*catalog.Pipeline{}
	for p := range view.Pipelines("") {
		if first := oldest[p.Namespace]; p.Job.State == catalog.JobDormant && p.Job.Attempt == 0 && (first == nil || p.Created < first.Created) {
			oldest[p.Namespace] = p
		}
	}
	return oldest
}
