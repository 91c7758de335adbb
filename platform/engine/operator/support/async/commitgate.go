package async

import (
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
)

// MaxCommitWait is how long a call waits for a regular checkpoint before it overrides the checkpoint interval.
const MaxCommitWait = time.Second

// An Epoch is the lowest ID of a checkpoint that contains some data. The zero value requires no checkpoint.
type Epoch uint64

// CommitGate holds calls until a committed checkpoint contains the data that determines their idempotency keys. See
// ADR 171. Only Committed is safe for concurrent use.
type CommitGate[T any] struct {
	ctx       *operator.Context
	enabled   bool
	barrier   uint64
	committed atomic.Uint64
	released  uint64 // the value of committed at the last Release
	held      []heldCall[T]
	awaited   Epoch // the highest one
	overdue   *time.Timer
}

type heldCall[T any] struct {
	call  T
	epoch Epoch
}

// Open prepares the gate. Every call passes unless the gate is required and the job takes checkpoints.
func (g *CommitGate[T]) Open(ctx *operator.Context, required bool) {
	g.ctx, g.barrier, g.enabled = ctx, ctx.RestoredFrom, required && !ctx.Ephemeral && ctx.Checkpoints != nil
}

// Enabled reports whether any call can be held.
func (g *CommitGate[T]) Enabled() bool { return g.enabled }

// Epoch returns the epoch of the data that the next barrier stores.
func (g *CommitGate[T]) Epoch() Epoch {
	if !g.enabled {
		return 0
	}
	return Epoch(g.barrier + 1)
}

// Hold keeps a call until its epoch is committed, and requests the checkpoint. It returns false if the call can start now.
func (g *CommitGate[T]) Hold(call T, epoch Epoch) bool {
	if uint64(epoch) <= g.committed.Load() {
		return false
	}
	if g.held = append(g.held, heldCall[T]{call, epoch}); epoch > g.awaited {
		g.Close()
		g.request(epoch, false)
		g.awaited, g.overdue = epoch, time.AfterFunc(MaxCommitWait, func() { g.request(epoch, true) })
	}
	return true
}

func (g *CommitGate[T]) request(epoch Epoch, urgent bool) {
	if uint64(epoch) > g.committed.Load() {
		g.ctx.Checkpoints.Request(operator.CheckpointRequest{After: uint64(epoch) - 1, Urgent: urgent})
	}
}

// Expedite requests the checkpoint of the held calls immediately, because they cause backpressure.
func (g *CommitGate[T]) Expedite() { g.request(g.awaited, true) }

// Len returns the number of held calls.
func (g *CommitGate[T]) Len() int { return len(g.held) }

// Release moves the calls whose epoch is committed to the end of a list, in the order in which they were held.
func (g *CommitGate[T]) Release(to []T) []T {
	committed := g.committed.Load()
	if committed == g.released {
		return to
	}
	held := g.held
	g.released, g.held = committed, nil
	for _, h := range held {
		if uint64(h.epoch) <= committed {
			to = append(to, h.call)
		} else {
			g.held = append(g.held, h)
		}
	}
	return to
}

// Barrier ends the current epoch.
func (g *CommitGate[T]) Barrier(id uint64) { g.barrier = id }

// Committed wakes the task, which must then call Release.
func (g *CommitGate[T]) Committed(c operator.Commit) {
	for old := g.committed.Load(); g.enabled && old < c.Checkpoint; old = g.committed.Load() {
		if g.committed.CompareAndSwap(old, c.Checkpoint) {
			g.ctx.Wake()
		}
	}
}

// Close stops the gate's timer.
func (g *CommitGate[T]) Close() {
	if g.overdue != nil {
		g.overdue.Stop()
	}
}
