package worker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Retries of a part that cannot be written.
const (
	firstRetry = 200 * time.Millisecond
	mostRetry  = 5 * time.Second
)

// pending is the checkpoint whose snapshots are being collected.
type pending struct {
	barrier element.Barrier
	got     []runtime.TaskSnapshot
}

func newJob(o Options, s Start) *Job {
	j := &Job{options: o, pipeline: s.Pipeline, uid: s.UID}
	if o.OpenAccount != nil {
		j.memory = o.OpenAccount(s.Pipeline)
	}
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
	var begun []*region
	for _, g := range s.Graph.Regions() {
		if !s.holds(g) || slices.ContainsFunc(kept, func(r *region) bool { return r.index == g.Index }) {
			continue
		}
		var r *region
		if err = fmt.Errorf("region %d should still be running from attempt %d, but is not running on this worker", g.Index, s.attemptOf(g.Index)); s.attemptOf(g.Index) == s.Attempt {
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
		return nil, fmt.Errorf("regions cannot keep running: checkpoint %d has started but is not committed", begun)
	}
	for _, r := range j.regions {
		if r.failure != nil {
			return nil, fmt.Errorf("region %d should still be running, but has failed: %w", r.index, r.failure)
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
		return fmt.Errorf("trigger checkpoint %d: checkpoint %d is in progress", b.ID, j.pending.barrier.ID)
	}
	j.pending, j.latest = &pending{barrier: b}, b
	early := j.early
	j.early = nil
	for _, s := range early {
		j.collect(s)
	}
	tasks := j.tasks
	j.mu.Unlock()
	for _, t := range tasks {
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

// write puts the part where it lasts, trying again for as long as the attempt lives.
func (j *Job) write(p *pending, attempt uint64) {
	defer releaseAll(p.got)
	ack := Ack{UID: j.uid, Attempt: attempt, Checkpoint: p.barrier.ID}
	var ops []snapshot.OperatorSnapshot
	for _, s := range p.got {
		ops = append(ops, s.Operators...)
		ack.Prepared = ack.Prepared || prepared(s.Operators)
		ack.AlignTook = max(ack.AlignTook, s.AlignTook)
		ack.FreezeTook = max(ack.FreezeTook, s.FreezeTook)
		ack.Moved += s.Moved
	}
	id := snapshot.PartID{Pipeline: j.uid, Checkpoint: p.barrier.ID, Attempt: attempt, Worker: j.options.ID}
	begin, stuck := time.Now(), false
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for {
		part, err := snapshot.WritePart(j.ctx, j.options.Blobs, id, ops)
		if err == nil {
			err = failpoint.Hit(failpoint.PartWritten)
		}
		if err == nil {
			ack.Part, ack.WriteTook = part, time.Since(begin)
			break
		}
		if j.ctx.Err() != nil {
			return
		}
		stuck = true
		j.options.Reporter.Stuck(j.uid, attempt, p.barrier.ID, stuckText(err))
		if !retry.Wait(j.ctx) {
			return
		}
	}
	if stuck {
		j.options.Reporter.Stuck(j.uid, attempt, p.barrier.ID, "")
	}
	ack.left = standingOf(&ack, ops)
	j.mu.Lock()
	if p.barrier.Actions&element.Drain != 0 && !ack.Prepared && j.stands != nil && ack.left.same(j.stands) {
		ack.Same = j.stands.checkpoint
	}
	j.acked = &ack
	j.mu.Unlock()
	j.options.Reporter.Acknowledged(ack)
}

// prepared says whether any sink has output that waits for the commit.
func prepared(ops []snapshot.OperatorSnapshot) bool {
	for _, op := range ops {
		for _, it := range op.Items {
			if it.Kind == snapshot.KindTransaction {
				return true
			}
		}
	}
	return false
}

func stuckText(err error) string {
	if errors.Is(err, blob.ErrFull) {
		return fmt.Sprintf("%v; free up space in the data directory, and the checkpoint will continue automatically", err)
	}
	return err.Error()
}

func releaseAll(snaps []runtime.TaskSnapshot) {
	for _, s := range snaps {
		for _, op := range s.Operators {
			if op.Keyed != nil {
				op.Keyed.Release()
			}
		}
	}
}

// collect takes a task's snapshot; the lock is held. A barrier may come from a
// task of another worker before the trigger comes from the leader: its snapshots
// wait for that.
func (j *Job) collect(s runtime.TaskSnapshot) {
	p := j.pending
	switch {
	case j.ctx.Err() != nil || s.Barrier.ID < j.latest.ID || s.Barrier.ID == j.latest.ID && p == nil:
		releaseAll([]runtime.TaskSnapshot{s})
		return
	case s.Barrier.ID > j.latest.ID:
		if len(j.early) > 0 && j.early[0].Barrier.ID != s.Barrier.ID {
			releaseAll(j.early) // of one that was given up before its trigger came
			j.early = nil
		}
		j.early = append(j.early, s)
		return
	}
	p.got = append(p.got, s)
	if len(p.got) < len(j.tasks) {
		return
	}
	j.pending = nil
	attempt := j.attempt
	j.writing.Go(func() { j.write(p, attempt) })
}

// Waiting names the tasks that a checkpoint in progress waits for.
func (j *Job) Waiting() []string {
	_, tasks := j.Owing()
	var out []string
	for _, t := range tasks {
		out = append(out, fmt.Sprintf("%s/%d", t.Stage().Name, t.ID().Index))
	}
	return out
}

// Owing gives the tasks that a checkpoint in progress waits for, and its id.
func (j *Job) Owing() (checkpoint uint64, tasks []*runtime.Task) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.pending == nil {
		return 0, nil
	}
	got := map[runtime.TaskID]bool{}
	for _, s := range j.pending.got {
		got[s.Task] = true
	}
	for _, t := range j.tasks {
		if !got[t.ID()] {
			tasks = append(tasks, t)
		}
	}
	return j.pending.barrier.ID, tasks
}
