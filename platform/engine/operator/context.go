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

// Identity identifies an operator and the task that runs it.
type Identity struct {
	Pipeline    string // NAMESPACE/NAME on a server
	PipelineUID string
	Born        int64  // the creation time of the pipeline, in microseconds
	Operator    string // the stable ID
	Task        int
	Parallelism int
	Attempt     uint64
	FirstGroup  int // key groups that the task owns, both inclusive
	LastGroup   int
}

// Context contains the configuration and services that an operator receives in Open.
type Context struct {
	Identity
	Config  json.RawMessage
	Inputs  []*schema.Schema
	Outputs []*schema.Schema
	Key     [][]string // key columns per input
	// Upstream contains, for each input, the operator of the same chain that produces it, or nil if the input comes from
	// an edge. These operators are opened later.
	Upstream []Operator

	State    state.Backend    // nil without keyed state; already restored
	Shapes   []jobgraph.State // describes the states in State, by ID
	Restored []snapshot.Item  // the operator's checkpoint items that are assigned to this task
	// RestoredFrom is the checkpoint from which the job was restored, or 0 on a first start.
	RestoredFrom uint64
	// Doubt is the user's decision about that checkpoint's in-doubt output.
	Doubt connector.Doubt
	// ChecksLaterOutput reports that the catalog records no checkpoint after RestoredFrom, so a sink must reject a destination
	// that contains the output of one.
	ChecksLaterOutput bool
	// Trial reports that the revision is unproven, and can be rolled back automatically to one that ran successfully.
	Trial bool
	// PreviousConfig is the operator's configuration in that other revision, or nil if it is unknown or had no such operator.
	PreviousConfig json.RawMessage
	// Resyncs are the stored resync requests that select the operator, oldest first.
	Resyncs []connector.ResyncRequest
	// Ephemeral reports that the job takes no checkpoints, so an operator can keep its data outside State.
	Ephemeral bool
	// NarrowKeys selects the lower size limits of jobgraph.Graph.KeyLimit.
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
	// DeadLetters is the configuration of the job's dead-letter sink, or nil if there is none.
	DeadLetters json.RawMessage

	Output Output
	// Refuse rejects the row with a physical index, which becomes a dead letter with the given reason. It returns an
	// error if the pipeline has no destination for dead letters.
	Refuse    func(reason string, b *batch.Batch, row int) error
	Log       *slog.Logger
	Clock     func() int64    // processing time in microseconds
	Wake      func()          // schedules Source.Poll or Async.Woken; safe for concurrent use
	Fail      func(error)     // fails the task from another goroutine
	Lifetime  context.Context // canceled when the task stops; nil if it never does. See Ending and Life
	Published func(checkpoint uint64)
	// Crowded reports whether the task's feedback cycle has too much data in flight. An operator that generates messages
	// without input must then wait for the next call of Timers.
	Crowded func() bool
	Meter   *Meter
	// Witness observes the messages of stateful functions. It is nil if they are not observed.
	Witness *messagetap.Tap
	// Tracer traces individual records. It is nil if tracing is disabled.
	Tracer *trace.Tracer
	// Watermarks shares the progress of sources among tasks. If it is nil, each task is on its own.
	Watermarks *WatermarkTracker
	// Scope holds the resources that the sources of the region share. It can be nil.
	Scope *connector.Scope
	// Checkpoints requests checkpoints and pauses the sources. It can be nil.
	Checkpoints *CheckpointControl
	// OutputStore is where exactly-once sinks spill. If it is nil, they cannot.
	OutputStore OutputStore
	// RetainedOutput is nil if sinks cannot retain output. Revision is the one with which the attempt has started.
	RetainedOutput RetainedOutput
	Revision       uint64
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
