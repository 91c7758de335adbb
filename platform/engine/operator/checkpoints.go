package operator

import (
	"context"
	"iter"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/store/snapshot"
)

// CheckpointRequest asks for a checkpoint.
type CheckpointRequest struct {
	// After is the last barrier that the requester has seen, or the checkpoint that it was restored from. Any later
	// checkpoint contains its output.
	After uint64
	// Urgent overrides the checkpoint interval, because memory is running out or the sources are paused.
	Urgent bool
	// Awaited overrides an explicit interval, because a caller waits for the output.
	Awaited bool
}

// CheckpointControl lets the operators of a job on one worker request checkpoints and pause the job's sources. It is
// safe for concurrent use. A nil control ignores all calls.
type CheckpointControl struct {
	// Requested receives each request that is not covered by an earlier one. It must not block.
	Requested func(CheckpointRequest)
	// PauseChanged is called when the result of Pausing or Paused may have changed. It must not block.
	PauseChanged func()

	requested, urgent, awaited atomic.Uint64 // the highest After plus one; 0 if there is none
	minInterval                atomic.Int64
	pauses                     atomic.Int64
	remotePause                atomic.Bool
}

// Request asks for a checkpoint. A repeated request costs one atomic load.
func (c *CheckpointControl) Request(r CheckpointRequest) {
	if c == nil {
		return
	}
	highest := &c.requested
	if r.Urgent {
		highest = &c.urgent
	} else if r.Awaited {
		highest = &c.awaited
	}
	for {
		old := highest.Load()
		if old > r.After {
			return
		}
		if highest.CompareAndSwap(old, r.After+1) {
			c.Requested(r)
			return
		}
	}
}

// Requests returns the newest requests, which must be repeated to a new leader.
func (c *CheckpointControl) Requests() (out []CheckpointRequest) {
	if n := c.requested.Load(); n > 0 {
		out = append(out, CheckpointRequest{After: n - 1})
	}
	if n := c.urgent.Load(); n > 0 {
		out = append(out, CheckpointRequest{After: n - 1, Urgent: true})
	}
	if n := c.awaited.Load(); n > 0 {
		out = append(out, CheckpointRequest{After: n - 1, Awaited: true})
	}
	return out
}

// RequireInterval declares that checkpoints are expensive for the caller. Requests that are not urgent are then served
// at most once per interval.
func (c *CheckpointControl) RequireInterval(d time.Duration) {
	if c == nil {
		return
	}
	for {
		if old := c.minInterval.Load(); old >= int64(d) || c.minInterval.CompareAndSwap(old, int64(d)) {
			return
		}
	}
}

// MinInterval returns the longest interval that was passed to RequireInterval.
func (c *CheckpointControl) MinInterval() time.Duration { return time.Duration(c.minInterval.Load()) }

// SetPause pauses or resumes the sources on all workers. held records the caller's current choice.
func (c *CheckpointControl) SetPause(held *bool, pause bool) {
	if c == nil || *held == pause {
		return
	}
	*held = pause
	if pause {
		c.pauses.Add(1)
	} else {
		c.pauses.Add(-1)
	}
	c.PauseChanged()
}

// SetRemotePause records whether another worker has paused the sources.
func (c *CheckpointControl) SetRemotePause(pause bool) {
	if c.remotePause.Swap(pause) != pause {
		c.PauseChanged()
	}
}

// Pausing reports whether this worker has paused the sources.
func (c *CheckpointControl) Pausing() bool { return c != nil && c.pauses.Load() > 0 }

// Paused reports whether the sources must not emit records. They still pass barriers.
func (c *CheckpointControl) Paused() bool { return c != nil && (c.Pausing() || c.remotePause.Load()) }

// OutputStore holds output of exactly-once sinks that does not fit in memory.
type OutputStore interface {
	// LastUsedID returns an ID above which no transaction was committed before this attempt.
	LastUsedID() uint64
	// Write stores the output of a transaction, which must be part of the task's next snapshot. It claims the
	// transaction's ID and the next one, so that no later checkpoint has either.
	Write(ctx context.Context, transaction uint64, pieces iter.Seq[[]byte]) ([]snapshot.Chunk, error)
	Read(ctx context.Context, piece snapshot.Chunk) ([]byte, error)
}

// RetainedOutput returns a sink's items of the kind snapshot.KindRetained in the last committed checkpoint. Their data is
// in Item.Stored.
type RetainedOutput func(ctx context.Context, operator string) ([]snapshot.Item, error)
