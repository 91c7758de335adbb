package server

import (
	"context"
	"iter"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// firstStartInterval limits the rate at which a namespace's pipelines are started without input.
const firstStartInterval = time.Second

// runFirstStarts wakes each pipeline that was created asleep once, so that its startup errors appear without input. It
// returns when ctx is canceled. See ADR 61.
func (c *controllerRole) runFirstStarts(ctx context.Context) {
	var unstarted catalog.Selection
	for backoff.Sleep(ctx, firstStartInterval) {
		if !c.raft.Leads() {
			continue
		}
		for _, p := range oldestByNamespace(unstarted.Update(c.raft.View(), isUnstarted)) {
			// It stays the oldest until it has started, so at most one per namespace waits for slots.
			c.services.scheduler.Tell(scheduler.Called{UID: p.UID, News: true})
		}
	}
}

func isUnstarted(p *catalog.Pipeline) bool {
	return p.Job.State == catalog.JobDormant && p.Job.Attempt == 0
}

func oldestByNamespace(pipelines iter.Seq[*catalog.Pipeline]) map[string]*catalog.Pipeline {
	oldest := map[string]*catalog.Pipeline{}
	for p := range pipelines {
		if first := oldest[p.Namespace]; first == nil || p.Created < first.Created {
			oldest[p.Namespace] = p
		}
	}
	return oldest
}
