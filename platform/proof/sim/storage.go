package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// variant is the storage configuration of a run. Its limits are so low that a few rows reach them.
type variant struct {
	realSink   bool
	bufferRows int // of a real sink, after which it spills
	volumeBits int // if not 0, segments are stored in volumes instead of manifests
	// checkpointLog treats the object store as a bucket, with a checkpoint log next to it.
	checkpointLog bool
	directory     bool // the object store is a real directory with a write-ahead log
	stateOnDisk   bool
	roundsFrom    int // with 2, a run keeps switching between rounds and separate checkpoints
}

func newVariant(plan *random) variant {
	v := variant{
		realSink: plan.chance(0.7), bufferRows: []int{0, 2, 5}[plan.intn(3)],
		volumeBits: []int{0, 7}[plan.intn(2)], checkpointLog: plan.chance(0.6),
	}
	v.directory, v.stateOnDisk = !v.checkpointLog, plan.chance(0.5)
	if v.directory {
		v.roundsFrom = plan.intn(3)
	}
	return v
}

// killDuringOutput lets records arrive in quick succession, and kills a process while their output is being spilled,
// committed or published, and their state compacted.
func (c *Cluster) killDuringOutput(ctx context.Context) (string, error) {
	for range 1 + c.plan.intn(8) {
		c.world.Allow(c.world.Allowed() + 1 + int64(c.plan.intn(3)))
		sleep(ctx, c.plan.between(time.Millisecond, 60*time.Millisecond))
	}
	kill := c.killWorker
	if c.plan.chance(0.4) {
		kill = c.killController
	}
	text, err := kill(ctx)
	return "during output, " + text, err
}

// interruptSink makes the destination unavailable for several checkpoints, and sometimes kills a process before it returns.
func (c *Cluster) interruptSink(ctx context.Context) (string, error) {
	c.world.Outages.Add(1)
	defer c.world.Outages.Add(-1)
	for range 2 + c.plan.intn(4) {
		c.world.Allow(c.world.Allowed() + 1 + int64(c.plan.intn(2)))
		sleep(ctx, c.plan.between(500*time.Millisecond, 1200*time.Millisecond))
	}
	if c.plan.chance(0.3) {
		return "the sink was unavailable", nil
	}
	text, err := c.killDuringOutput(ctx)
	return "the sink was unavailable; " + text, err
}

// sweepWhileLeading collects garbage after commits, as a server does: by a view of the catalog that is outdated when the
// objects are listed.
func (c *Cluster) sweepWhileLeading(ctx context.Context, node *raftmeta.Node, control *controller.Controller) {
	for u := range node.Watch(ctx, 0) {
		if !node.Leads() || !c.rng.chance(0.2) {
			continue
		}
		for p := range u.State.Pipelines("") {
			if p.Job.Last == nil {
				continue
			}
			if counts := c.o.Coverage; counts != nil && p.Job.Unfolded() {
				counts.Logged.Add(1)
			} else if counts != nil && p.Job.Last.Logged {
				counts.Folded.Add(1)
			}
			roots, err := control.Roots(ctx, p)
			if err != nil {
				continue // the view is so old that its manifests were swept
			}
			sleep(ctx, c.rng.between(time.Microsecond, 20*time.Millisecond))
			_, _ = snapshot.Sweep(ctx, c.blobs, roots) // it fails only when the process ends
		}
	}
}

// newestView returns the most recent catalog of any controller.
func (c *Cluster) newestView() *catalog.State {
	newest := catalog.New()
	for _, v := range c.voters {
		if view := v.view(); view.Revision > newest.Revision {
			newest = view
		}
	}
	return newest
}

// informed checks that a source acknowledges only what the bucket contains.
func (c *Cluster) informed(uid string, checkpoint uint64) {
	if p, ok := c.newestView().Pipeline(uid); ok && checkpoint > p.Job.Durable().ID {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.violation = fmt.Errorf("a source of pipeline %s acknowledged checkpoint %d before it was in the bucket", uid, checkpoint)
	}
}

// verifyCheckpoints reads everything that the checkpoints in the catalog refer to. Only a logged checkpoint may require
// the log, and a pipeline that has finished or sleeps has none.
func (c *Cluster) verifyCheckpoints(ctx context.Context) error {
	for p := range c.newestView().Pipelines("") {
		if p.Job.Last == nil {
			continue
		}
		if p.Job.Last.Logged && (p.Job.State == catalog.JobDormant || p.Job.State == catalog.JobFinished) {
			return fmt.Errorf("pipeline %s is %s, but its checkpoint %d is in the log", p.UID, p.Job.State, p.Job.Last.ID)
		}
		for _, cp := range append([]catalog.Checkpoint{*p.Job.Last}, p.Job.Retained...) {
			err := c.verify(ctx, p.UID, cp)
			if now, _ := c.newestView().Pipeline(p.UID); err != nil && (*now.Job.Last == cp || slices.Contains(now.Job.Retained, cp)) {
				return fmt.Errorf("verify checkpoint %d of pipeline %s: %w", cp.ID, p.UID, err)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.violation
}

func (c *Cluster) verify(ctx context.Context, uid string, cp catalog.Checkpoint) error {
	store := c.blobs
	if cp.Logged {
		store = c.truth()
	}
	m, err := snapshot.ReadManifest(ctx, store, controller.ManifestName(uid, cp), snapshot.Digest(cp.Manifest))
	if err != nil {
		return err
	}
	return snapshot.Verify(ctx, store, m)
}
