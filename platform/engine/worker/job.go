package worker

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/element"
)

// Job contains the tasks of one pipeline on this worker, and turns their snapshots into the worker's part of each
// checkpoint. It outlives an attempt if some of its regions keep running. Tasks, the goroutine that writes a part and the
// worker's callers all use it concurrently, and mu guards its mutable fields and those of its regions.
//
// Invariants:
//   - One checkpoint is collected at a time, and its part is written when every task has delivered a snapshot. A barrier
//     from another worker can arrive before the trigger, so such snapshots wait in early.
//   - A part is never abandoned while the job runs: a failed write is retried. It contains the changes since the previous
//     barrier, which no later snapshot repeats.
//   - The job releases the frozen state of every snapshot that it receives, also if it discards the snapshot. It releases
//     that of a written part before the acknowledgement, after which the next barrier can freeze the state again.
//   - A repeated trigger starts nothing, and repeats the acknowledgement if there is one. A new leader relies on this to
//     complete the checkpoint of its predecessor.
//   - A region keeps running in a new attempt only if it has not failed, and no checkpoint has started since the restored
//     one. Otherwise the changes that it has frozen for that checkpoint would be lost.
//   - Running, Ended and Published are reported for all regions together, and only while all tasks and links are open.
type Job struct {
	restoreReads atomic.Uint64

	options  Options
	pipeline string // name
	uid      string
	memory   *memory.Account
	ctx      context.Context // of parts that are being written
	cancel   context.CancelFunc
	writing  sync.WaitGroup

	control   *operator.CheckpointControl
	compactor *compactor
	logging   atomic.Bool // see UseLog

	mu          sync.Mutex // guards what follows, and what regions say of it
	attempt     uint64
	regions     []*region
	whole       int             // how many regions the attempt has here; fewer run while others wait to restart
	tasks       []*runtime.Task // of all regions; never changed in place
	pending     *pending
	early       []runtime.TaskSnapshot // of a checkpoint whose trigger has not come yet
	latest      element.Barrier        // of the last checkpoint that was triggered
	acked       *Ack                   // of the last one that was acknowledged
	stands      *standing              // of the last one that is committed; nil: this attempt has none yet
	lastCommit  uint64
	lastDurable uint64
	told        Told
	ahead       *ahead // of the attempt, until it runs

	lastTransaction uint64    // the highest ID that sinks have claimed
	upload          *upload   // nil unless a part is being written
	uploadedAt      time.Time // when the last upload ended, or the job started
}

// Told is what was reported of an attempt: all tasks are open, all have seen the end of
// their input, and up to which checkpoint output is visible.
type Told struct {
	Running, Ended bool
	Published      uint64
}

// Told is what was reported of the attempt that runs.
func (j *Job) Told() Told {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.told
}

// Tasks are the job's tasks here.
func (j *Job) Tasks() []*runtime.Task {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.tasks
}

// Attempt is the attempt that runs.
func (j *Job) Attempt() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.attempt
}

// Pipeline is the name of what the job runs.
func (j *Job) Pipeline() string { return j.pipeline }

func newJob(o Options, s Start, compactions chan struct{}) *Job {
	j := &Job{options: o, pipeline: s.Pipeline, uid: s.UID, uploadedAt: time.Now()}
	j.memory = o.openAccount(s.Pipeline)
	j.control, j.compactor = j.newControl(&s), &compactor{job: j, slots: compactions}
	j.ctx, j.cancel = context.WithCancel(context.Background())
	return j
}

// begin makes the regions that start with an attempt, and takes those that run on
// over into it.
func (j *Job) begin(s Start) ([]*region, error) {
	if err := s.Graph.Validate(); err != nil {
		return nil, err
	}
	if err := s.orphaned(); err != nil {
		return nil, err
	}
	kept, err := j.enter(&s)
	if err != nil {
		return nil, err
	}
	j.compactor.reset(&s)
	var begun []*region
	for _, g := range s.Graph.Regions() {
		if !s.holds(g) || slices.ContainsFunc(kept, func(r *region) bool { return r.index == g.Index }) {
			continue
		}
		var r *region
		if err = fmt.Errorf("failover region %d from attempt %d should still be running on this worker, but is not", g.Index, s.attemptOf(g.Index)); s.attemptOf(g.Index) == s.Attempt {
			r, err = newRegion(j, s, g)
		}
		if err != nil {
			for _, r := range begun {
				r.stop()
			}
			return nil, err
		}
		begun = append(begun, r)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.regions, j.ahead = append(kept, begun...), s.ahead
	j.tasks, j.whole = tasksOf(j.regions), len(j.regions)
	return begun, nil
}

// enter goes over to an attempt and gives the regions that run on. What they have
// changed since the checkpoint that the others start from is in no other, so none may
// have begun since.
func (j *Job) enter(s *Start) ([]*region, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.attempt, j.lastCommit, j.acked, j.stands, j.told = s.Attempt, s.RestoredFrom, nil, nil, Told{}
	j.whole = math.MaxInt // nothing can be said of the whole until it is there
	if len(j.regions) == 0 {
		return nil, nil
	}
	if begun := max(j.latest.ID, newest(j.early)); begun > s.RestoredFrom {
		return nil, fmt.Errorf("cannot restart only the failed regions: checkpoint %d has started but is not committed yet", begun)
	}
	for _, r := range j.regions {
		if r.failure != nil {
			return nil, fmt.Errorf("failover region %d was expected to keep running, but it has failed: %w", r.index, r.failure)
		}
	}
	return slices.Clone(j.regions), nil
}

func newest(early []runtime.TaskSnapshot) uint64 {
	if len(early) == 0 {
		return 0
	}
	return early[0].Barrier.ID
}

func tasksOf(regions []*region) []*runtime.Task {
	var out []*runtime.Task
	for _, r := range regions {
		out = append(out, r.tasks...)
	}
	return out
}

// run starts the regions that begin, and tells those that run on of the commit
// that the others start from, should they not have heard of it.
func (j *Job) run(begun []*region) {
	for _, r := range begun {
		r.run()
	}
	j.mu.Lock()
	last := j.lastCommit
	j.mu.Unlock()
	j.show(last)
}

// keep ends the regions that are not of the attempts given, and counts the others.
func (j *Job) keep(attempts []uint64) int {
	var kept, gone []*region
	j.mu.Lock()
	for _, r := range j.regions {
		if r.index < len(attempts) && attempts[r.index] == r.start.Attempt {
			kept = append(kept, r)
		} else {
			gone = append(gone, r)
		}
	}
	j.regions, j.tasks = kept, tasksOf(kept)
	j.mu.Unlock()
	for _, r := range gone {
		r.cancel() // none of them waits for another's tasks
	}
	for _, r := range gone {
		r.stop()
	}
	return len(kept)
}

// stop ends the tasks and waits for them and for parts that are being written.
func (j *Job) stop() {
	j.cancel()
	j.keep(nil)
	j.writing.Wait()
	j.compactor.wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.ahead.close()
	if j.pending != nil {
		releaseAll(j.pending.got)
		j.pending = nil
	}
	releaseAll(j.early)
	j.early = nil
	j.memory.Close()
}

// trigger begins a checkpoint. The same one again, from a leader that finishes what
// another began, is answered as before and begins nothing.
func (j *Job) trigger(b element.Barrier) error {
	j.mu.Lock()
	if b.ID == j.latest.ID {
		acked := j.acked
		j.mu.Unlock()
		if acked != nil && acked.Checkpoint == b.ID {
			j.options.Reporter.Acknowledged(*acked)
		}
		return nil
	}
	if j.pending != nil {
		defer j.mu.Unlock()
		return fmt.Errorf("cannot trigger checkpoint %d: checkpoint %d is in progress", b.ID, j.pending.barrier.ID)
	}
	j.pending, j.latest = &pending{barrier: b, got: make([]runtime.TaskSnapshot, 0, len(j.tasks))}, b
	early := j.early
	j.early = nil
	for _, s := range early {
		j.collect(s)
	}
	tasks := j.tasks
	j.mu.Unlock()
	// Go runs the goroutine that was woken last first. The other tasks then find the barrier together with the trigger.
	for _, t := range slices.Backward(tasks) {
		if err := t.Trigger(b); err != nil {
			return err
		}
	}
	return nil
}

// committed tells the sinks of a commit.
func (j *Job) committed(checkpoint uint64) {
	j.mu.Lock()
	j.lastCommit = max(j.lastCommit, checkpoint)
	if j.acked != nil && j.acked.Checkpoint <= checkpoint {
		if j.acked.Checkpoint == checkpoint {
			j.stands = &j.acked.left
		}
		j.acked = nil
	}
	j.mu.Unlock()
	j.show(checkpoint)
}

// durable notifies the sources of a durable checkpoint, once.
func (j *Job) durable(checkpoint uint64) {
	j.mu.Lock()
	tasks := j.tasks
	if checkpoint <= j.lastDurable || !j.told.Running {
		tasks = nil
	} else {
		j.lastDurable = checkpoint
	}
	j.mu.Unlock()
	for _, t := range tasks {
		t.Durable(checkpoint)
	}
}

// show has every region that has not heard of a commit make its output visible.
func (j *Job) show(checkpoint uint64) {
	var told []*region
	j.mu.Lock()
	for _, r := range j.regions {
		if checkpoint > r.lastCommit {
			r.lastCommit = checkpoint
			r.settle()
			told = append(told, r)
		}
	}
	j.mu.Unlock()
	for _, r := range told {
		for _, t := range r.tasks {
			t.Committed(checkpoint)
		}
	}
	j.tell()
}

// tell reports what has become true of all regions together since it was last told.
func (j *Job) tell() {
	j.mu.Lock()
	open, now := len(j.regions) == j.whole, Told{Running: true, Ended: true, Published: math.MaxUint64}
	for _, r := range j.regions {
		open = open && r.opened == r.parts()
		now.Ended = now.Ended && r.ended == len(r.tasks)
		now.Published = min(now.Published, r.shown)
	}
	if !open {
		j.mu.Unlock()
		return
	}
	before, attempt := j.told, j.attempt
	now.Published = max(now.Published, before.Published)
	j.told = now
	spare := j.ahead
	j.ahead = nil
	j.mu.Unlock()
	spare.close()
	if !before.Running {
		j.options.Reporter.Running(j.uid, attempt)
	}
	if now.Published > before.Published {
		j.options.Reporter.Published(j.uid, attempt, now.Published)
	}
	if now.Ended && !before.Ended {
		j.options.Reporter.Ended(j.uid, attempt)
	}
}

// Memory returns the usage of the job's memory account.
func (j *Job) Memory() memory.Usage { return j.memory.Usage() }
