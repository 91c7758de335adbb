package worker

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// inPlaceRestorer returns nil unless an empty backend can read a checkpoint in place.
func inPlaceRestorer(b state.Backend) snapshot.InPlaceRestorer {
	if r, ok := b.(snapshot.InPlaceRestorer); ok && r.RestoresInPlace() {
		return r
	}
	return nil
}

func (r *region) origin(operator string, g snapshot.Groups) snapshot.Origin {
	return snapshot.Origin{Context: r.ctx, Store: r.job.options.Blobs, Operator: operator, Groups: g, Newest: r.newest()}
}

// registerFollowers reports a written part to the backends that follow checkpoints.
func (j *Job) registerFollowers(snapshots []runtime.TaskSnapshot, id snapshot.PartID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range j.regions {
		for _, s := range snapshots {
			for _, op := range s.Operators {
				f, follows := op.Keyed.(snapshot.Follower)
				if follows && r.start.Attempt <= id.Attempt && slices.ContainsFunc(r.tasks, func(t *runtime.Task) bool { return t.ID() == s.Task }) {
					f.Written(r.origin(op.Operator, op.Groups), id)
					if r.followers == nil {
						r.followers = map[statePart]snapshot.Follower{}
					}
					r.followers[statePart{op.Operator, op.Groups}] = f
				}
			}
		}
	}
}

// stateUsage determines how eagerly a task's state of an operator is compacted.
type stateUsage struct {
	liveBytes  int64
	thrashes   bool
	fragmented []snapshot.Extent
}

// notifyFollowers offers them a committed manifest, and describes their state.
func (j *Job) notifyFollowers(m *snapshot.Manifest) map[statePart]stateUsage {
	j.mu.Lock()
	defer j.mu.Unlock()
	usages := map[statePart]stateUsage{}
	for _, r := range j.regions {
		for part, f := range r.followers {
			usages[part] = stateUsage{f.LiveBytes(), f.Thrashes(), f.Fragmented()}
			if m.Meta.Attempt == j.attempt {
				f.Committed(m)
			}
		}
	}
	return usages
}

// planMerges returns the merges that are due for a task's state of an operator. The lock is held.
func (c *compactor) planMerges(m *snapshot.Manifest, part statePart, running []snapshot.Merge, usage stateUsage) []snapshot.Merge {
	if m.Meta.Attempt != c.attempt { // until the first checkpoint, assume the policy that merges less
		usage.liveBytes = m.StateBytes(part.operator, part.groups)
	}
	if !usage.thrashes {
		return m.PlanPagedMerge(part.operator, part.groups, running, usage.liveBytes, usage.fragmented...)
	}
	return m.PlanMerge(part.operator, part.groups, running)
}
