package operator

import (
	"context"
	"encoding/json"
	"math"
)

// The optional interfaces of an operator. See Operator for the order of calls.

// Async is an operator that waits for something other than its next batch, such as an external call.
type Async interface {
	// Woken is called at least once after the last call of Context.Wake. Any operator of the task can cause the call.
	Woken() error
	// Status is called for every element of the stream, so it must be cheap.
	Status() Status
}

// Status describes what an Async operator waits for. The zero value means that it is idle.
type Status struct {
	// Pending counts the calls, or the rows that wait for calls. Each completion leads to Context.Wake. While any are
	// pending, the pipeline does not sleep and a feedback loop does not end.
	Pending int
	// Unfinished delays the end of the operator's outputs after its inputs have ended.
	Unfinished bool
	// AwaitsTimers is like Unfinished for an operator that waits for the clock. It calls Context.Wake after its last timer.
	AwaitsTimers bool
	// Full applies backpressure: the task reads only feedback edges, and the input that precedes a requested barrier.
	// The operator calls Context.Wake when it has room again.
	Full bool
	// BlockedInputs is the number of leading inputs that the task must not read, even to reach a barrier. Another input
	// must unblock them before its next barrier. It applies only to the head of a chain.
	BlockedInputs int
}

// CommitListener is an operator that acts on completed checkpoints.
type CommitListener interface {
	// Committed is called from any goroutine, and never before Barrier has returned for the checkpoint. Notifications
	// can repeat, and each one covers all earlier checkpoints.
	Committed(c Commit)
	// Publishes reports whether a commit makes output of the operator visible. If so, the operator must call
	// Context.Published when that has happened.
	Publishes() bool
}

// Commit is the notification of a completed checkpoint. A checkpoint is reported when it is committed to the catalog,
// and again when it is durable.
type Commit struct {
	Checkpoint uint64
	// Durable reports that the checkpoint no longer depends on the checkpoint log, so its input can be discarded.
	Durable bool
}

// NoTimer is the time of a timer that never fires.
const NoTimer = math.MaxInt64

// TimerScheduler is an operator whose processing-time work is not fully described by the timers in its keyed state.
type TimerScheduler interface {
	// NextTimer returns when the task must next call Timers, in microseconds, or NoTimer. stored is the earliest
	// processing-time timer in keyed state, or NoTimer.
	NextTimer(now, stored int64) int64
}

// Flusher is an operator that buffers rows to build larger batches.
type Flusher interface {
	// Flush is called when the task has no further input, and before it fires timers.
	Flush() error
}

// InputAligner is an operator with two inputs that stores the rows of one until the watermark of the other reaches them.
// While both inputs have a backlog, the task delays the one that is ahead. It applies only to the head of a chain.
type InputAligner interface {
	// AlignsInputs reports whether the operator's configuration benefits from that.
	AlignsInputs() bool
}

// RowDeferrer is an operator with one input that stores each row until the watermark passes it. If the released rows are
// slow to process, the task delays the channels that are ahead. It applies only to the head of a chain.
type RowDeferrer interface {
	// DefersRows reports whether the operator's configuration does that.
	DefersRows() bool
}

// Linker is an operator that shares a connection or a transaction with other operators of its task.
type Linker interface {
	// Link is called with the task's operators, in stream order, when all of them are open.
	Link(all []Operator) error
}

// Preparer is an operator that starts slowly on a new worker, typically because it compiles a module.
type Preparer interface {
	// Prepare fills the worker's caches before an attempt starts. Its receiver is never opened.
	Prepare(ctx context.Context, config json.RawMessage) error
}

// Successor is an operator that supports hot swaps: it replaces a running operator, and takes over its state and inputs.
// It is opened on another goroutine, and must not use Context.State, Output or Clock before Succeed. It is not linked or
// notified of commits.
type Successor interface {
	Operator
	// Follows is called before Open. It returns an error if the new configuration requires a restart.
	Follows(before Operator, config json.RawMessage) error
	// Succeed takes over after a barrier. The previous operator is closed next.
	Succeed(before Operator)
}

// Recorder is an operator whose guest calls can be recorded for debugging.
type Recorder interface {
	// Record returns the calls recorded since the last request, and continues recording for a few seconds.
	Record(Recording) Recorded
	// Recording reports whether a recording is active.
	Recording() bool
}
