package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/scheduler"
)

// Trigger starts a checkpoint on this worker.
func (a *Agent) Trigger(_ uint64, t scheduler.Trigger) {
	a.update(t.UID, t.Attempt, func(j *job) { j.kind = t.Kind })
	b := element.Barrier{ID: t.ID, Attempt: t.Attempt, Actions: element.Checkpoint}
	switch t.Kind {
	case scheduler.FinalStop:
		b.Actions |= element.Drain | element.Final
	case scheduler.FinalDrain:
		b.Actions |= element.Final
	case scheduler.ForSavepoint:
		b.Actions |= element.Savepoint
	case scheduler.ForSwap:
		b.Actions |= element.Swap
	}
	if err := a.worker.Trigger(t.UID, b); err != nil && !errors.Is(err, worker.ErrUnknownJob) {
		a.leader.Tell(scheduler.Decline{Worker: a.leader.Epoch(), UID: t.UID, Attempt: t.Attempt, ID: t.ID, Reason: err.Error()})
	}
}

// Abort fails the attempt. A checkpoint cannot be aborted on its own, because no other checkpoint contains the changes
// of its epoch.
func (a *Agent) Abort(_ uint64, ab scheduler.Abort) {
	a.mu.Lock()
	j := a.jobs[ab.UID]
	live := j != nil && j.attempt == ab.Attempt && len(j.failures) == 0
	a.mu.Unlock()
	if live {
		a.Failed(worker.Failure{UID: ab.UID, Attempt: ab.Attempt, Err: fmt.Errorf("checkpoint %d: %s", ab.ID, ab.Reason)})
	}
}

func needed(epoch uint64, uid string, attempt uint64, r operator.CheckpointRequest) scheduler.Event {
	return scheduler.CheckpointNeeded{Worker: epoch, UID: uid, Attempt: attempt, After: r.After, Urgent: r.Urgent, Awaited: r.Awaited}
}

// requests returns a job's newest checkpoint requests, for a leader or an attempt that has not seen them.
func requests(epoch uint64, uid string, attempt uint64, j *worker.Job) (out []scheduler.Event) {
	for _, r := range j.Checkpoints().Requests() {
		out = append(out, needed(epoch, uid, attempt, r))
	}
	return out
}

// compact lets the worker plan compactions from a pipeline's last checkpoint.
func (a *Agent) compact(w *wish, attempt uint64) {
	p := w.Pipeline
	j := a.worker.Job(p.UID)
	if j == nil {
		return
	}
	last := p.Job.Last
	if last == nil {
		return
	}
	j.UseLog(last.Logged)
	j.Compact(worker.Compaction{
		Attempt: attempt, KeepOldest: p.Job.Revision != p.Current.Number,
		ReadManifest: func(ctx context.Context) (*snapshot.Manifest, error) {
			return a.options.Manifests.Read(ctx, a.options.Blobs, controller.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
		},
	})
}

// Paused returns the jobs whose sources this worker wants paused.
func (a *Agent) Paused() (uids []string) {
	for _, uid := range a.worker.Jobs() {
		if j := a.worker.Job(uid); j != nil && j.Checkpoints().Pausing() {
			uids = append(uids, uid)
		}
	}
	return uids
}

// RemotePaused pauses the sources of the given jobs on behalf of other workers, and resumes those of all other jobs.
func (a *Agent) RemotePaused(uids []string) {
	for _, uid := range a.worker.Jobs() {
		if j := a.worker.Job(uid); j != nil {
			j.Checkpoints().SetRemotePause(slices.Contains(uids, uid))
		}
	}
}
