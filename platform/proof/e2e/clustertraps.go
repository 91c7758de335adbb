package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
)

// trapTimeout is how long a trap waits for a process. It allows for a failover, a fold and a garbage collection.
const trapTimeout = 40 * time.Second

// The failpoints at which workers and controllers are killed.
var (
	workerFailpoints = []string{
		failpoint.SinkPrepared, failpoint.SinkBeforePublish, failpoint.SinkChunkPublished, failpoint.SinkAckLost, failpoint.SinkPublished,
		failpoint.PartWritten, failpoint.CommitNoticed, failpoint.PublishedNoticed, failpoint.AttemptStarting, failpoint.MergeWritten,
	}
	controllerFailpoints = []string{
		failpoint.ManifestBuilt, failpoint.CheckpointWritten, failpoint.CheckpointCommit, failpoint.PublishedCommit, failpoint.SweepDeleted,
	}
)

func (c *clusterChaos) trapDir() string { return filepath.Join(c.o.Dir, "traps") }

// enableTraps makes all workers and controllers check for traps. Restarting one process with an armed failpoint would not
// do, because its tasks and its leadership move to other processes.
func (c *clusterChaos) enableTraps() error {
	for _, m := range c.cluster.Members() {
		if m != c.cluster.Log {
			m.Env = append(m.Env, failpoint.TrapDirVar+"="+c.trapDir())
		}
	}
	c.trapped = map[string]int{}
	return os.MkdirAll(c.trapDir(), 0o700)
}

func (c *clusterChaos) aimAtWorker(ctx context.Context) error {
	names := workerFailpoints
	if c.o.Network == nil { // the object store is a directory
		names = append(slices.Clip(names), failpoint.BlobAside)
	}
	return c.trap(ctx, c.leastTrapped(names))
}

func (c *clusterChaos) aimAtController(ctx context.Context) error {
	names := controllerFailpoints
	if c.o.Network != nil { // the object store is a bucket, so checkpoints use the checkpoint log
		names = append(slices.Clip(names), failpoint.FoldWritten)
	}
	return c.trap(ctx, c.leastTrapped(names))
}

// leastTrapped returns a random failpoint among the least used ones, so that a long run covers all.
func (c *clusterChaos) leastTrapped(names []string) string {
	names = slices.Clone(names)
	c.rng.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	name := slices.MinFunc(names, func(a, b string) int { return c.trapped[a] - c.trapped[b] })
	c.trapped[name]++
	return name
}

// trap kills the next process that passes a failpoint.
func (c *clusterChaos) trap(ctx context.Context, name string) error {
	c.report.Aimed++
	if err := pause(ctx, time.Duration(c.rng.Int64N(int64(faultTime/4)))); err != nil {
		return err
	}
	file := filepath.Join(c.trapDir(), name)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return err
	}
	if name == failpoint.AttemptStarting {
		if err := c.rescaleNow(ctx); err != nil {
			return err
		}
	}
	ended := c.awaitExit(ctx)
	switch err := os.Remove(file); {
	case err == nil && ended == nil:
		c.say("  no process passed %s", name)
		return nil
	case err == nil:
		return fmt.Errorf("%s exited without passing %s: %w; see %s", ended.Name, name, orNil(ended.process.err), ended.Log)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case ended == nil: // a process took the trap at the last moment
		ended = c.awaitExit(ctx)
	}
	if ended == nil || !ended.process.Killed() {
		return fmt.Errorf("a process passed %s, but was not killed", name)
	}
	c.report.Reached++
	c.say("  %s was killed at %s", ended.Name, name)
	return nil
}

// awaitExit returns a member whose process has exited, or nil after trapTimeout.
func (c *clusterChaos) awaitExit(ctx context.Context) *Member {
	ctx, cancel := context.WithTimeout(ctx, trapTimeout)
	defer cancel()
	for pause(ctx, pollEvery) == nil {
		for _, m := range c.cluster.Members() {
			if !m.Up() {
				return m
			}
		}
	}
	return nil
}
