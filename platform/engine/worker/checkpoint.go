package worker

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// The initial and the maximum backoff for retrying a failed write of a checkpoint part.
const (
	firstRetry = 200 * time.Millisecond
	mostRetry  = 5 * time.Second
)

// pending is the checkpoint whose snapshots are being collected.
type pending struct {
	barrier element.Barrier
	got     []runtime.TaskSnapshot
}

// write writes the part to durable storage, and retries until the attempt ends.
func (j *Job) write(p *pending, attempt uint64) {
	release := sync.OnceFunc(func() { releaseAll(p.got) })
	defer release()
	ack := Ack{UID: j.uid, Attempt: attempt, Checkpoint: p.barrier.ID}
	count := 0
	for _, s := range p.got {
		count += len(s.Operators)
	}
	ops := make([]snapshot.OperatorSnapshot, 0, count)
	for _, s := range p.got {
		ops = append(ops, s.Operators...)
		ack.Prepared = ack.Prepared || prepared(s.Operators)
		ack.AlignTook = max(ack.AlignTook, s.AlignTook)
		ack.FreezeTook = max(ack.FreezeTook, s.FreezeTook)
		ack.Moved += s.Moved
	}
	merged, inFlight, compactions := j.compactor.take(p.barrier.ID, ops)
	if len(inFlight) > 0 {
		ops[0].Items = slices.Concat(ops[0].Items, inFlight)
	}
	ack.Moved += compactions
	id := j.partID(p.barrier.ID, attempt)
	id.Logged = j.logging.Load()
	begin, stuck, store := time.Now(), false, j.beginUpload(p.barrier.ID)
	endUpload := sync.OnceFunc(func() { j.endUpload(store) })
	defer endUpload()
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for {
		part, err := snapshot.WritePart(j.ctx, store, id, ops)
		if err == nil {
			err = failpoint.Hit(failpoint.PartWritten)
		}
		if err == nil {
			part.Merged = merged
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
	endUpload()
	if stuck {
		j.options.Reporter.Stuck(j.uid, attempt, p.barrier.ID, "")
	}
	ack.left = standingOf(&ack, ops)
	ack.MinInterval, ack.Postpones = j.minInterval(ack.Part, ops)
	j.registerFollowers(p.got, id)
	release() // before the acknowledgement, after which the next barrier can freeze the state again
	j.mu.Lock()
	if j.lastTransaction > ack.Checkpoint {
		ack.LastTransaction = j.lastTransaction
	}
	if p.barrier.Actions&element.Drain != 0 && !ack.Prepared && j.stands != nil && ack.left.same(j.stands) {
		ack.Same = j.stands.checkpoint
	}
	j.acked = &ack
	j.mu.Unlock()
	j.options.Reporter.Acknowledged(ack)
}

// prepared reports whether any sink has output that waits for the commit.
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

// collect receives a task's snapshot. The lock is held. A barrier from a task on another worker can arrive before the
// leader's trigger, in which case its snapshots wait for the trigger.
func (j *Job) collect(s runtime.TaskSnapshot) {
	p := j.pending
	switch {
	case j.ctx.Err() != nil || s.Barrier.ID < j.latest.ID || s.Barrier.ID == j.latest.ID && p == nil:
		releaseAll([]runtime.TaskSnapshot{s})
		return
	case s.Barrier.ID > j.latest.ID:
		if len(j.early) > 0 && j.early[0].Barrier.ID != s.Barrier.ID {
			releaseAll(j.early) // their checkpoint was aborted before its trigger arrived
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

// Waiting returns the names of the tasks that a checkpoint in progress is waiting for.
func (j *Job) Waiting() []string {
	_, tasks := j.Owing()
	var out []string
	for _, t := range tasks {
		out = append(out, fmt.Sprintf("%s/%d", t.Stage().Name, t.ID().Index))
	}
	return out
}

// RestoreReads returns the number of reads that lazy restores have loaded.
func (j *Job) RestoreReads() uint64 { return j.restoreReads.Load() }

// Owing returns the ID of the checkpoint in progress and the tasks that it is waiting for.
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
