package worker

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Limits of compaction.
const (
	// Above slowAtSegments live segments in a key group, each further one delays on-demand checkpoints by slowPerSegment.
	slowAtSegments = 28
	slowPerSegment = 25 * time.Millisecond
	// PauseAtSegments is the number of live segments in a key group at which the sources pause.
	PauseAtSegments = 40
	// largeCompactionBytes is the input size at which merges are not batched further, and wait for one of the worker's
	// compaction slots. Smaller ones start immediately, because they keep the number of segments low.
	largeCompactionBytes = 64 << 20
	// After a restore, a large compaction leaves the store's bandwidth to the tasks for about as long as it will take at
	// compactionBytesPerSecond, up to maxRestoreDelay.
	compactionBytesPerSecond = 32 << 20
	maxRestoreDelay          = 10 * time.Second
	// Checkpoints with up to tinyEntries changes are compacted in batches of tinySegments. Their segments are in the manifest.
	tinyEntries  = 4
	tinySegments = 6
	// memoryPerLiveByte is about how much memory state takes, including its index and free cells, per byte in a segment.
	memoryPerLiveByte = 2
)

// Compaction identifies a committed checkpoint from which compactions are planned.
type Compaction struct {
	Attempt      uint64
	ReadManifest func(context.Context) (*snapshot.Manifest, error)
	// KeepOldest preserves the tombstones that workers need to update the state that they load ahead.
	KeepOldest bool
}

// compactor merges the segments of the key groups that a job's tasks on this worker own.
//
// A result enters the manifest through the next acknowledgement, so it is dropped if the attempt ends first. Objects
// are named after an ID above the last acknowledged checkpoint, which protects them from the sweeper until the next
// one. From then on each acknowledgement lists the IDs that are still being written.
type compactor struct {
	job   *Job
	slots chan struct{} // of the worker, for large compactions
	work  sync.WaitGroup
	// finished counts the rounds of all attempts. Heartbeats read it without mu, which is held during planning.
	finished atomic.Uint64
	// working counts the rounds that have neither ended nor failed. Heartbeats read it too.
	working atomic.Int64

	mu       sync.Mutex // guards the fields below
	attempt  uint64
	restored time.Time   // when the attempt started from a checkpoint, or zero
	acked    uint64      // the last checkpoint that has taken results
	next     *Compaction // not planned yet
	planning bool
	rounds   []*round
	live     int // the most segments in a key group, according to the last manifest that was read
	// changes are the acknowledged checkpoints after that manifest that added segments.
	changes []uint64
	stale   bool // a manifest that was not read yet has different segments
	paused  bool
	// urgent means that a checkpoint after that manifest has more than a few changes, or state that is read in place.
	urgent bool
}

// round is a batch of merges that write one object. It exists until a manifest with its result has been read, so that
// its inputs are not planned again.
type round struct {
	id        snapshot.PartID
	merges    []snapshot.Merge
	cancel    context.CancelFunc
	result    *snapshot.Part // nil while it runs
	carriedBy uint64         // the checkpoint that took the result
}

// Compact plans compactions in the background after a commit or a restore.
func (j *Job) Compact(from Compaction) {
	c := j.compactor
	c.mu.Lock()
	defer c.mu.Unlock()
	if from.Attempt != c.attempt || !c.stale || c.postponed() || j.ctx.Err() != nil {
		return
	}
	if c.next = &from; !c.planning {
		c.planning = true
		c.work.Go(c.planAll)
	}
}

// postponed reports whether planning waits for more tiny segments. The lock is held.
func (c *compactor) postponed() bool {
	return !c.urgent && len(c.rounds) == 0 && len(c.changes) < tinySegments
}

// Compactions counts the finished compactions. Each requires a checkpoint, like a processed record.
func (j *Job) Compactions() uint64 { return j.compactor.finished.Load() }

// Compacting reports whether a compaction is running or about to start. It ignores failed compactions, which are retried
// indefinitely.
func (j *Job) Compacting() bool { return j.compactor.working.Load() > 0 }

// reset abandons the compactions of the previous attempt.
func (c *compactor) reset(s *Start) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.rounds {
		r.cancel()
	}
	c.attempt, c.acked, c.next, c.rounds = s.Attempt, s.lastUsedID(), nil, nil
	c.live, c.changes, c.stale, c.urgent = 0, nil, true, true
	if s.Manifest != nil {
		c.restored = time.Now()
	}
	c.throttle()
}

// wait returns when all goroutines have ended. The job's context must be canceled.
func (c *compactor) wait() {
	c.mu.Lock() // Compact has either started its goroutine or will see the canceled context
	c.next = nil
	c.mu.Unlock()
	c.work.Wait()
}

// planAll plans from the newest checkpoint until there is no newer one.
func (c *compactor) planAll() {
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for {
		c.mu.Lock()
		from := c.next
		if from == nil || c.job.ctx.Err() != nil {
			c.planning = false
			c.mu.Unlock()
			return
		}
		c.mu.Unlock()
		m, err := from.ReadManifest(c.job.ctx)
		if err != nil {
			c.job.options.Log.Debug("failed to read a manifest for compaction; retrying", "pipeline", c.job.pipeline, "error", err)
			retry.Wait(c.job.ctx)
			continue
		}
		retry.Reset()
		c.plan(from, m, c.job.Tasks(), c.job.notifyFollowers(m))
	}
}

// plan starts the merges that are due in a manifest.
func (c *compactor) plan(from *Compaction, m *snapshot.Manifest, tasks []*runtime.Task, usages map[statePart]stateUsage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == from {
		c.next = nil
	}
	if from.Attempt != c.attempt {
		return
	}
	c.retire(m)
	var running, due []snapshot.Merge
	for _, r := range c.rounds {
		running = append(running, r.merges...)
	}
	c.live = 0
	for _, t := range tasks {
		stage := t.Stage()
		own := runtime.GroupsOf(t.ID().Index, stage.Parallelism)
		groups := snapshot.Groups{First: uint16(own.First), Last: uint16(own.Last)}
		for i := range stage.Operators {
			if op := &stage.Operators[i]; runtime.Keyed(op) {
				part := statePart{op.ID, groups}
				usage, onDisk := usages[part]
				if !onDisk {
					usage.liveBytes = t.Meters()[i].StateBytes.Load()/memoryPerLiveByte + t.Meters()[i].StateDisk.Load() // of window panes
				}
				live, merges := m.LiveSegmentsOf(op.ID, groups), c.planMerges(m, part, running, usage)
				c.live, due = max(c.live, live), append(due, merges...)
				t.Meters()[i].LiveSegments.Store(int64(live))
				t.Meters()[i].CompactionDebt.Store(inputBytes(merges, op.ID, groups) + inputBytes(running, op.ID, groups))
			}
		}
	}
	c.throttle()
	if from.KeepOldest {
		due = snapshot.KeepOldest(due)
	}
	first, bytes := 0, int64(0)
	for i := range due {
		if bytes += due[i].InputBytes(); bytes >= largeCompactionBytes || i == len(due)-1 {
			c.start(due[first:i+1], bytes)
			first, bytes = i+1, 0
		}
	}
}

// retire drops the rounds that a manifest contains, and those whose inputs it no longer contains. The lock is held.
func (c *compactor) retire(m *snapshot.Manifest) {
	read := m.Meta.Checkpoint
	c.changes = slices.DeleteFunc(c.changes, func(id uint64) bool { return id <= read })
	c.stale = len(c.changes) > 0
	c.urgent = c.urgent && c.stale
	c.rounds = slices.DeleteFunc(c.rounds, func(r *round) bool {
		obsolete := slices.ContainsFunc(r.merges, func(merge snapshot.Merge) bool { return !m.HasInputs(merge) })
		if r.carriedBy > read {
			c.stale = true
			return false
		}
		if r.carriedBy == 0 && !obsolete {
			return false
		}
		r.cancel()
		return true
	})
}

// inputBytes sums the inputs of the merges within an operator's key groups.
func inputBytes(merges []snapshot.Merge, operatorID string, g snapshot.Groups) (total int64) {
	for i := range merges {
		if m := &merges[i]; m.Operator == operatorID && m.Groups.First >= g.First && m.Groups.Last <= g.Last {
			total += m.InputBytes()
		}
	}
	return total
}

// restoreDelay returns how long a round with an input size waits before it starts. The lock is held.
func (c *compactor) restoreDelay(bytes int64) time.Duration {
	if bytes < largeCompactionBytes || c.segments() >= slowAtSegments {
		return 0
	}
	return max(time.Until(c.restored.Add(min(time.Duration(bytes/compactionBytesPerSecond)*time.Second, maxRestoreDelay))), 0)
}

// start runs a round in the background. The lock is held.
func (c *compactor) start(merges []snapshot.Merge, bytes int64) {
	large, delay := bytes >= largeCompactionBytes, c.restoreDelay(bytes)
	ctx, cancel := context.WithCancel(c.job.ctx)
	r := &round{id: c.job.partID(c.acked+1, c.attempt), merges: merges, cancel: cancel}
	r.id.Worker, r.id.Logged = snapshot.MergeWorker, c.job.logging.Load()
	c.rounds = append(c.rounds, r)
	c.working.Add(1)
	c.work.Go(func() {
		stopCounting := sync.OnceFunc(func() { c.working.Add(-1) })
		defer stopCounting()
		if delay > 0 && !backoff.Sleep(ctx, delay) {
			return
		}
		retry := backoff.Policy{Initial: firstRetry, Max: time.Minute}.Start()
		for {
			part, err := c.merge(ctx, r, large)
			if err == nil {
				c.finish(ctx, r, part)
				return
			}
			if stopCounting(); ctx.Err() == nil {
				c.job.options.Log.Warn("failed to compact state segments; retrying", "pipeline", c.job.pipeline, "error", err)
			}
			if !retry.Wait(ctx) {
				return
			}
		}
	})
}

func (c *compactor) merge(ctx context.Context, r *round, large bool) (*snapshot.Part, error) {
	if large {
		select {
		case c.slots <- struct{}{}:
			defer func() { <-c.slots }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	part, err := snapshot.RunMerge(ctx, c.job.options.Blobs, r.id, r.merges)
	if err != nil {
		return nil, err
	}
	return part, failpoint.Hit(failpoint.MergeWritten)
}

func (c *compactor) finish(ctx context.Context, r *round, part *snapshot.Part) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		r.result = part
		c.finished.Add(1)
		c.throttle()
	}
}

// take returns the results for a checkpoint's acknowledgement, the items that protect unfinished compactions, and the
// count that Job.Compactions has at this point.
func (c *compactor) take(checkpoint uint64, ops []snapshot.OperatorSnapshot) (merged []snapshot.Merged, inFlight []snapshot.Item, finished uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acked = checkpoint
	entries := 0
	for _, o := range ops {
		if _, inPlace := o.Keyed.(snapshot.Follower); o.Keyed != nil {
			entries += o.Keyed.Len()
			c.urgent = c.urgent || inPlace || entries > tinyEntries
		}
	}
	changed := entries > 0
	var ids []uint64
	for _, r := range c.rounds {
		switch {
		case r.result == nil:
			ids = append(ids, r.id.Checkpoint)
		case r.carriedBy == 0:
			r.carriedBy, merged = checkpoint, append(merged, r.result.Merged...)
		}
	}
	for _, id := range slices.Compact(ids) {
		inFlight = append(inFlight, snapshot.CompactionItem(id))
	}
	if changed {
		c.changes = append(c.changes, checkpoint)
	}
	c.stale = c.stale || changed || len(merged) > 0 || len(ids) > 0 // a fold can move the inputs of a merge
	c.throttle()
	return merged, inFlight, c.finished.Load()
}

// segments returns an upper bound of the live segments in a key group. The lock is held.
func (c *compactor) segments() int { return c.live + len(c.changes) }

// throttle pauses the sources while there are too many segments. The lock is held.
func (c *compactor) throttle() {
	c.job.control.SetPause(&c.paused, c.segments() >= PauseAtSegments)
	if c.paused && slices.ContainsFunc(c.rounds, func(r *round) bool { return r.result != nil && r.carriedBy == 0 }) {
		c.job.control.Request(operator.CheckpointRequest{After: c.acked, Urgent: true})
	}
}

func (c *compactor) minInterval() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(max(c.segments()-slowAtSegments, 0)) * slowPerSegment
}
