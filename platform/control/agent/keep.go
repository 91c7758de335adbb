package agent

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// keepAtOnce is for how many pipelines something is fetched at a time.
const keepAtOnce = 2

// keep begins to fetch what a restart of this process would read of a checkpoint
// and is not in its cache: what other processes have written.
// It is a help for later, and waits for nothing and nobody.
func (a *Agent) keep(uid string, j *job, last catalog.Checkpoint) {
	if a.options.Warm == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	j.toKeep = &last
	if j.keeping || a.ctx.Err() != nil {
		return
	}
	j.keeping = true
	a.keeping.Go(func() {
		for {
			a.mu.Lock()
			cp := j.toKeep
			if j.toKeep = nil; cp == nil || a.jobs[uid] != j {
				j.keeping = false
				a.mu.Unlock()
				return
			}
			a.mu.Unlock()
			select {
			case a.keepers <- struct{}{}:
			case <-a.ctx.Done():
				continue
			}
			m, err := a.keepOne(a.ctx, uid, j.kept, *cp)
			<-a.keepers
			if err == nil {
				j.kept = m
			} else if a.ctx.Err() == nil { // swept meanwhile, as a rule: the next one comes soon
				a.options.Log.Debug("failed to copy a checkpoint to the cache", "pipeline", j.name, "checkpoint", cp.ID, "error", err)
			}
		}
	})
}

// keepOne fetches what a checkpoint has more than one before.
func (a *Agent) keepOne(ctx context.Context, uid string, before *snapshot.Manifest, cp catalog.Checkpoint) (*snapshot.Manifest, error) {
	m, err := snapshot.ReadManifest(ctx, a.options.Blobs, controller.ManifestName(uid, cp), snapshot.Digest(cp.Manifest))
	if err != nil {
		return nil, fmt.Errorf("cannot read checkpoint %d: %w", cp.ID, err)
	}
	running := a.worker.Job(uid)
	if running == nil || running.Attempt() != cp.Attempt {
		return nil, fmt.Errorf("attempt %d has ended", cp.Attempt)
	}
	var parts []statePart
	for _, t := range running.Tasks() {
		own := runtime.GroupsOf(t.ID().Index, t.Stage().Parallelism)
		for i := range t.Stage().Operators {
			parts = append(parts, statePart{t.Stage().Operators[i].ID, snapshot.Groups{First: uint16(own.First), Last: uint16(own.Last)}})
		}
	}
	return m, a.warm(ctx, m, before, parts)
}

// statePart is the state of one operator in one task.
type statePart struct {
	operator string
	groups   snapshot.Groups
}

// warm fetches the new segments of a checkpoint. It skips state that exceeds the cache, whose segments would only evict
// each other.
func (a *Agent) warm(ctx context.Context, m, before *snapshot.Manifest, parts []statePart) error {
	var total int64
	for _, p := range parts {
		total += m.StateBytes(p.operator, p.groups)
	}
	if total > a.options.CacheBytes() {
		return nil
	}
	for _, p := range parts {
		err := m.Needs(ctx, a.options.Blobs, p.operator, p.groups, before, func(object string, offset, length int64) error {
			return a.options.Warm(ctx, object, offset, length)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
