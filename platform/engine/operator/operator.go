// Package operator is the contract of one transformation in a chain. An
// operator is used by its task's goroutine alone. It must not know how batches
// travel between tasks, nor how checkpoints are coordinated.
package operator

import (
	"context"
	"encoding/json"
	"log/slog"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/engine/operator/support/messagetap"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Operator transforms batches. The task calls Open once, then the rest in the
// order of the stream, Close at the end whatever happened.
type Operator interface {
	Open(ctx *Context) error
	// Process takes over the caller's reference to b.
	Process(input int, b *batch.Batch) error
	// Watermark comes per input; an operator with several merges them itself
	// (see Watermarks). It passes on what it concludes by Output.Watermark.
	Watermark(input int, w element.Watermark) error
	// Timers fires what is due by the processing-time clock.
	Timers(clockMicros int64) error
	// Barrier ends an epoch: everything since the last barrier is in the result.
	Barrier(b element.Barrier) (Snapshot, error)
	EndOfInput(input int) error
	Close() error
}

// Source is an operator at the head of a chain that brings rows by itself.
type Source interface {
	Operator
	// Poll emits what is there without waiting; false if nothing was. It calls
	// Context.Wake, from any goroutine, when Poll is worth calling again.
	Poll() (bool, error)
	// Done is true once every split has ended and been emitted.
	Done() bool
}

// Committer is an operator with effects that become visible on commit.
type Committer interface {
	// Committed says that a checkpoint is in the catalog; from any goroutine,
	// any number of times, never before Barrier has returned for it. The
	// operator calls Context.Published(id) once its part of it is visible.
	Committed(checkpoint uint64)
}

// CommitListener is an operator that is notified of commits but has no output to publish.
type CommitListener interface {
	// Inform is called like Committer.Committed.
	Inform(checkpoint uint64)
}

// CommitObserver is an operator that is notified as early as a Committer, but has no output to publish.
type CommitObserver interface {
	// ObserveCommit is called like Committer.Committed.
	ObserveCommit(checkpoint uint64)
}

// Waker is an operator that also works when nothing has come in: it waits for
// something outside, and calls Context.Wake when that is there.
type Waker interface {
	// Woken is called after Context.Wake, at least once for the last call.
	Woken() error
}

// Caller is an operator that calls the outside. Calling is how many calls are under
// way whose results it has not taken; each ends with a call of Context.Wake.
type Caller interface{ Calling() int }

// Finisher is a Waker that can still produce output after its inputs have ended. Its task passes the end of the input on
// once Unfinished returns false, and takes checkpoints in the meantime.
type Finisher interface{ Unfinished() bool }

// Alarmed is an operator that acts by the clock without a timer in its state. Alarm is
// when it does so next, in microseconds; false: not unless something comes.
type Alarmed interface {
	Alarm() (micros int64, any bool)
}

// Resting is a source that can say that it has nothing to do: what comes next is noticed
// also while nobody reads.
type Resting interface{ Resting() bool }

// Preparer is an operator whose start takes long where it has not run before. Prepare is
// called on one that is never opened, ahead of the attempt, and keeps what it has done
// outside of it.
type Preparer interface {
	Prepare(ctx context.Context, config json.RawMessage) error
}

// Successor is an operator that can take the place of another one while their task runs, with
// the state and the inputs of that one. It is opened beside it, from another goroutine, and
// touches neither State nor Output nor Clock before it has succeeded. Its task knows it by the
// methods of Operator and of Gate alone.
type Successor interface {
	Operator
	// Follows says, before Open, why it cannot take over with a configuration; nil: it can.
	Follows(before Operator, config json.RawMessage) error
	// Succeed takes over between two batches, behind a barrier. The one before is closed next.
	Succeed(before Operator)
}

// Brake is an operator that can have too much at hand. While Braking is true its
// task takes no more from outside, but what is on its way round a cycle. It calls
// Context.Wake when it has become false.
type Brake interface{ Braking() bool }

// Gate is an operator that has to know something before it takes rows of an input.
// While Shut is true its task takes nothing from there. What opens it comes by another
// input, and stands there before the next barrier.
type Gate interface{ Shut(input int) bool }

// Gatherer is an operator that keeps rows back, so as to make fewer and larger
// batches of them: scattering makes batches ever smaller. Its task calls Flush
// when nothing else has come in, and before it looks at timers.
type Gatherer interface{ Flush() error }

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

// Identity says which operator of which task this is.
type Identity struct {
	Pipeline    string // name, for people
	PipelineUID string
	Born        int64  // when the pipeline was made, in microseconds
	Operator    string // stable id
	Task        int
	Parallelism int
	Attempt     uint64
	FirstGroup  int // key groups that the task owns, both inclusive
	LastGroup   int
}

// Context is what an operator is given at Open.
type Context struct {
	Identity
	Config  json.RawMessage
	Inputs  []*schema.Schema
	Outputs []*schema.Schema
	Key     [][]string // key columns per input
	// Upstream are the operators of the same chain that the inputs come from; nil
	// where an edge leads. They open later.
	Upstream []Operator

	State    state.Backend    // nil without keyed state; already restored
	Shapes   []jobgraph.State // of what State holds, by its ids
	Restored []snapshot.Item  // the operator's items of the checkpoint that fall to this task
	// RestoredFrom is the checkpoint the job was restored from; 0: a first start.
	RestoredFrom uint64
	// Doubt is what the user decided about output of that checkpoint that is in doubt.
	Doubt connector.Doubt
	// Trial: the revision has shown nothing yet, and one that ran well can take its place.
	Trial bool
	// PreviousConfig is the operator's configuration in that other revision, or nil if it is unknown or had no such operator.
	PreviousConfig json.RawMessage
	// Ephemeral reports that the job takes no checkpoints, so an operator can keep its data outside State.
	Ephemeral bool
	// FeedsFinalResult reports that the operator is a source whose end of input makes a downstream result final.
	FeedsFinalResult bool
	// DeadLetters is the configuration of the sink of the job's dead letters; nil: it has none.
	DeadLetters json.RawMessage

	Output Output
	// Refuse takes a row, by its physical number, out of the stream: it becomes a dead
	// letter with the reason. An error says that the pipeline has no place for those.
	Refuse    func(reason string, b *batch.Batch, row int) error
	Log       *slog.Logger
	Clock     func() int64    // processing time in microseconds
	Wake      func()          // asks the task for a call of Poll; any goroutine
	Fail      func(error)     // ends the task from another goroutine
	Ending    <-chan struct{} // closed when the task is to end: who waits gives up with context.Canceled
	Published func(checkpoint uint64)
	// Crowded is true while more is on its way round the task's cycle than it
	// takes: who makes messages of its own accord waits for the next call of Timers.
	Crowded func() bool
	Meter   *Meter
	// Witness sees the messages of stateful functions; nil: nobody looks at them.
	Witness *messagetap.Tap
	// Tracer follows single records; nil: nobody does.
	Tracer *trace.Tracer
	// Watermarks shares the progress of sources among tasks. If it is nil, each task is on its own.
	Watermarks *WatermarkTracker
	// Checkpoints requests checkpoints and pauses the sources. It can be nil.
	Checkpoints *CheckpointControl
	// OutputStore is where exactly-once sinks spill. If it is nil, they cannot.
	OutputStore OutputStore
	// Memory is the operator's account, from which it reserves its buffers. The task closes it after the operator.
	// It can be nil, which grants everything.
	Memory *memory.Account
	// SpillDir is the directory of CreateSpillFile. If it is empty, the system's temporary directory is used.
	SpillDir string
}
