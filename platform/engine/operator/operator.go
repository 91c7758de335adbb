// Package operator defines the contract between a task and the operators of its chain. An operator does not know how
// batches travel between tasks, or how checkpoints are coordinated.
package operator

import (
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// Operator transforms a stream of batches.
//
// A task is one goroutine that owns a chain of operators. It makes all calls, one at a time, so an operator needs no
// locks. The exceptions are CommitListener, Preparer, and the Open and Close calls of a hot swap.
//
//	Open -> Link -> Process | Watermark | Timers | Barrier -> EndOfInput -> Timers | Barrier -> Close
//
// Opening. The task restores keyed state and opens the chain from its end, so an operator can emit in Open. A source
// opens first. When all operators are open, each Linker is linked.
//
// Running. Batches, watermarks and barriers arrive in stream order, and output is processed downstream before Emit
// returns. A call that blocks therefore stalls the whole chain and its checkpoints. Do slow work on another goroutine,
// call Context.Wake when it completes, and apply its result in Async.Woken.
//
// Checkpoints. Barrier ends an epoch. Its snapshot must reflect all earlier input, including buffered rows and pending
// calls, and no later input. The snapshot is stored in the background. After a failure, a new operator opens with the
// last committed snapshot and receives the later input again, so an external effect must either be idempotent or wait
// for the commit (see CommitListener).
//
// Ending. Each input of a bounded stream ends with a final watermark and EndOfInput. The task then ends the operator's
// outputs, once Status.Unfinished is false. Barriers continue until the job stops. Any error stops the task.
//
// Closing. Close is always called, even if Open failed or was never called. The task closes the state backend.
//
// The task finds the optional interfaces in hooks.go by type assertion, before Open. A wrong signature would silently
// disable a hook, so declare each one: var _ operator.Async = (*Operator)(nil). A wrapper that embeds an Operator hides
// the hooks that it does not forward.
type Operator interface {
	Open(ctx *Context) error
	// Process takes over the caller's reference to b.
	Process(input int, b *batch.Batch) error
	// Watermark is called per input. The operator merges its inputs and passes the result to Output.Watermark.
	Watermark(input int, w element.Watermark) error
	// Timers fires the processing-time timers that are due.
	Timers(clockMicros int64) error
	Barrier(b element.Barrier) (Snapshot, error)
	EndOfInput(input int) error
	Close() error
}

// Source is an operator at the head of a chain that has no inputs.
type Source interface {
	Operator
	// Poll emits the available records without blocking, and reports whether there were any. The source calls
	// Context.Wake when more are available.
	Poll() (bool, error)
	// Done reports whether all splits have ended and have been emitted.
	Done() bool
	// InTransaction reports whether only a part of a transaction has been emitted, so that barriers must wait.
	InTransaction() bool
	// CanSleep reports whether the source is idle, and new records would wake a sleeping pipeline.
	CanSleep() bool
}

// Output takes an operator's results.
type Output interface {
	// Emit passes a batch on and takes over the caller's reference.
	Emit(output int, b *batch.Batch) error
	// Watermark goes to every output.
	Watermark(w element.Watermark) error
}

// Snapshot is an operator's part of a checkpoint.
type Snapshot struct {
	Keyed state.Frozen // nil without keyed state
	Items []snapshot.Item
	// Ready, if not nil, is closed when the snapshot may be acknowledged: a sink
	// holds epoch N+1 back until N is published.
	Ready <-chan struct{}
	// WakeAt is when a pipeline that sleeps at this checkpoint must run again, in microseconds, or 0.
	// It is for operators without keyed state, which have no timers.
	WakeAt int64
}
