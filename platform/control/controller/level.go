package controller

import (
	"context"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// raiseEvery is how often the controller tries to raise the catalog level while the cluster has older processes.
const raiseEvery = 10 * time.Second

func (c *Controller) workersOwnStorage() bool {
	return c.options.Node.View().Settings.Level >= catalog.LevelWorkerStorage
}

// raiseLevel lets workers spill and compact, because a running pipeline has filled a buffer that it cannot spill yet.
// Without that need, only applying a pipeline raises the level, so that an upgrade alone never prevents a downgrade.
func (c *Controller) raiseLevel(ctx context.Context) {
	now, last := c.now(), c.raisedAt.Load()
	if c.workersOwnStorage() || now-last < raiseEvery.Microseconds() || !c.raisedAt.CompareAndSwap(last, now) {
		return
	}
	c.jobs.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, proposeLimit)
		defer cancel()
		if err := c.options.Node.Raise(ctx, catalog.LevelWorkerStorage); err != nil {
			c.options.Log.Warn("cannot upgrade the catalog level; workers cannot spill output or compact state until the upgrade succeeds", "error", err)
		}
	})
}
