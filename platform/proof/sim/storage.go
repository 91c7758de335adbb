package sim

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// variant is the storage configuration of a run. Its limits are so low that a few rows reach them.
type variant struct {
	realSink    bool
	bufferRows  int // of a real sink, after which it spills
	volumeBits  int // if not 0, segments are stored in volumes instead of manifests
	raiseBefore int // the fault before which the catalog is raised to its highest level
}

func newVariant(plan *random) variant {
	return variant{
		realSink: plan.chance(0.7), bufferRows: []int{0, 2, 5}[plan.intn(3)],
		volumeBits: []int{0, 7}[plan.intn(2)], raiseBefore: []int{0, 0, 5, -1}[plan.intn(4)],
	}
}

func (c *Cluster) raiseLevel(ctx context.Context) error {
	_, err := c.propose(ctx, func() catalog.Command {
		return &catalog.RaiseLevel{Level: catalog.HighestLevel, Worker: math.MaxUint64}
	})
	return err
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
			roots, err := c.roots(ctx, p)
			if err != nil {
				continue // the view is so old that its manifests were swept
			}
			sleep(ctx, c.rng.between(time.Microsecond, 20*time.Millisecond))
			if p.Job.State.HasTasks() {
				roots.Live, roots.InFlight = []uint64{p.Job.Attempt}, control.MergesInFlight(p.UID, p.Job.Last.ID)
			}
			_, _ = snapshot.Sweep(ctx, c.blobs, roots) // it fails only when the process ends
		}
	}
}

func (c *Cluster) roots(ctx context.Context, p *catalog.Pipeline) (snapshot.Roots, error) {
	roots := snapshot.Roots{Pipeline: p.UID, Newest: p.Job.Last.ID}
	for _, cp := range append([]catalog.Checkpoint{*p.Job.Last}, p.Job.Retained...) {
		name := controller.ManifestName(p.UID, cp)
		m, err := snapshot.ReadManifest(ctx, c.blobs, name, snapshot.Digest(cp.Manifest))
		if err != nil {
			return roots, err
		}
		roots.Kept, roots.KeptNames = append(roots.Kept, m), append(roots.KeptNames, name)
	}
	return roots, nil
}

// verifyCheckpoints reads everything that the retained checkpoints of the finished pipelines refer to.
func (c *Cluster) verifyCheckpoints(ctx context.Context) error {
	for _, uid := range c.uids {
		p, _ := c.pipeline(uid)
		if p == nil {
			continue // there is no leader at the moment
		}
		roots, err := c.roots(ctx, p)
		for i := 0; err == nil && i < len(roots.Kept); i++ {
			err = snapshot.Verify(ctx, c.blobs, roots.Kept[i])
		}
		if err != nil {
			return fmt.Errorf("verify the checkpoints of pipeline %s: %w", uid, err)
		}
	}
	return nil
}
