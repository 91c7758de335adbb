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
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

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
	// Resyncs are the stored resync requests that select the operator, oldest first.
	Resyncs []connector.ResyncRequest
	// Ephemeral reports that the job takes no checkpoints, so an operator can keep its data outside State.
	Ephemeral bool
	// NarrowKeys selects the size limits of plan versions 1 and 2; see jobgraph.Graph.NarrowKeys.
	NarrowKeys bool
	// RetractableErrors reports that Refuse cancels a rejected insert against the rejected retraction of an equal row.
	RetractableErrors bool
	// RefusePermanently is Refuse for an error that no other change cancels. It is set if RetractableErrors is.
	RefusePermanently func(reason string, b *batch.Batch, row int) error
	// CatchesUp makes a source delay the first barrier until it has read its stored backlog, which may retract the error
	// that has failed the job.
	CatchesUp bool
	// LoadsBroadcast reports that the operator takes part in the first read of a function's broadcast inputs. Their sources
	// delay the first barrier as for CatchesUp, and the function's rows wait for that barrier or the end of those inputs.
	LoadsBroadcast bool
	// RepeatableInput reports that, after a restart, the operator receives the same rows of each source partition in the
	// same order. It is set only for operators that await endpoints.
	RepeatableInput bool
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
	Wake      func()          // schedules Source.Poll or Async.Woken; safe for concurrent use
	Fail      func(error)     // ends the task from another goroutine
	Lifetime  context.Context // canceled when the task stops; nil if it never does. See Ending and Life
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
	// RetainedOutput is nil if sinks cannot retain output. Revision is the one with which the attempt has started.
	RetainedOutput RetainedOutput
	Revision       uint64
	// PendingRows reports that all workers support connector.PendingRetrier.
	PendingRows bool
	// Memory is the operator's account, from which it reserves its buffers. The task closes it after the operator.
	// It can be nil, which grants everything.
	Memory *memory.Account
	// SpillDir is the directory of CreateSpillFile. If it is empty, the system's temporary directory is used.
	SpillDir string
}

// MaxSortKeyBytes returns the limit of an entry key that the operator derives from a row.
func (c *Context) MaxSortKeyBytes() int {
	if c.NarrowKeys {
		return state.NarrowKeyBytes
	}
	return state.MaxEntryKeyBytes
}
