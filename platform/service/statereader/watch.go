package statereader

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/messagetap"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Watch requests an address's messages from the task that owns it. The operator must belong to that
// task. It returns nil if no task is running.
func (s *Service) Watch(ctx context.Context, p *catalog.Pipeline, g *jobgraph.Graph, operator string, q messagetap.Request) (*messagetap.Response, error) {
	j := &p.Job
	if !j.State.HasTasks() {
		return nil, nil //nolint:nilnil // there is nobody to be asked, and nothing is wrong
	}
	task := runtime.TaskOf(int(q.Hash()>>(64-snapshot.GroupBits)), parallelismOf(g, operator))
	ctx, cancel := context.WithTimeout(ctx, LookLimit)
	defer cancel()
	seen, err := s.options.Look(ctx, Question{Worker: j.Slots.Worker(task), UID: p.UID, Attempt: j.Attempt, Task: task, Question: runtime.Question{Operator: operator, Watch: &q}})
	switch {
	case err != nil:
		return nil, problem.Hint(fmt.Errorf("watch %s: %w: %w", q.Address, err, catalog.ErrStale), "task %d has moved, is restarting, or is processing a long batch; retry", task)
	case seen.Seen == nil:
		return nil, fmt.Errorf("cannot watch %s: the worker runs a version that does not support watching messages; upgrade the worker: %w", q.Address, catalog.ErrStale)
	case seen.Seen.Full:
		return nil, problem.Hint(problem.Refuse(catalog.ErrTooLarge, "cannot watch %s: the task that handles this address has reached the limit of %d watched addresses", q.Address, messagetap.MaxWatched), "an unused watch expires after %s", messagetap.Lasts)
	}
	return seen.Seen, nil
}
