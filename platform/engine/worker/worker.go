// Package worker runs the tasks that are assigned to this process, writes their
// snapshots and reports to whoever leads. It must not know the catalog, Raft or
// how a checkpoint is decided.
package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// ErrUnknownJob says that no job of that attempt runs here.
var ErrUnknownJob = errors.New("job not found on this worker")

// Options is what a worker needs.
type Options struct {
	ID          string
	Log         *slog.Logger
	Blobs       blob.Store
	Clock       func() time.Time
	NewOperator func(kind string) (operator.Operator, error)
	NewState    func(jobgraph.Backend, state.Options) (state.Backend, error)
	Reporter    Reporter
	// OpenAccount opens the memory account of a job, which the worker closes; nil means unlimited.
	OpenAccount func(pipeline string) *memory.Account
	// SpillDir is passed to operators; see operator.Context.
	SpillDir string
	// VolumeBits overrides snapshot.DefaultVolumeBits.
	VolumeBits int
	// BucketInterval is the default checkpoint interval if Blobs is a bucket, and otherwise 0. It applies instead of
	// on-demand checkpoints if those would cause requests to a bucket.
	BucketInterval time.Duration
	// EagerBytes is up to which size, in the store, an operator's state is loaded
	// before its task reads; more of it is loaded while it is used.
	EagerBytes int64
	// Spare says whether there is memory for state that is loaded ahead, see LoadAhead; nil: there is.
	Spare func() bool
	// Ended is told of tasks that have ended, whose meters do not move any more; nil: nobody is.
	Ended func(pipeline string, tasks []*runtime.Task)
	// Exchange reaches tasks on other workers; nil: all tasks of a job must be here.
	Exchange Exchange
	// WrapLocal, if set, wraps each channel between two tasks of this worker, except those of feedback edges.
	// Tests use it to pass every element through the wire encoding.
	WrapLocal func(to runtime.Sender, columns *schema.Schema) runtime.Sender
	// NewObserver is passed to tasks; see runtime.Services.
	NewObserver func(*jobgraph.Operator) runtime.Observer
	// Tracer and Spans are as runtime.Services has them.
	Tracer *trace.Tracer
	Spans  map[string]trace.Kind
}

func (o *Options) openAccount(pipeline string) *memory.Account {
	if o.OpenAccount == nil {
		return nil
	}
	return o.OpenAccount(pipeline)
}

// Reporter takes what a worker has to say. Its methods do not block for long
// and may be called from any goroutine.
type Reporter interface {
	// Running: every task of the attempt on this worker is open.
	Running(uid string, attempt uint64)
	Acknowledged(Ack)
	// Stuck says why a part cannot be written; an empty text takes it back.
	Stuck(uid string, attempt, checkpoint uint64, text string)
	// Published: every sink on this worker has made the checkpoint's output visible.
	Published(uid string, attempt, checkpoint uint64)
	// Ended: every task has seen the end of its inputs.
	Ended(uid string, attempt uint64)
	Failed(Failure)
}

// Ack is a worker's part of a checkpoint.
type Ack struct {
	UID        string
	Attempt    uint64
	Checkpoint uint64
	Part       *snapshot.Part
	Prepared   bool          // it holds sink transactions
	Moved      uint64        // how far the tasks had moved; see operator.Meter
	Same       uint64        // the committed checkpoint that says the same, if it is the last one of a stop; 0: none does
	AlignTook  time.Duration // the longest of the tasks
	FreezeTook time.Duration // the longest of the tasks
	WriteTook  time.Duration
	// LastTransaction is the highest transaction ID that sinks have claimed, if it exceeds Checkpoint.
	LastTransaction uint64
	// MinInterval is the shortest interval between on-demand checkpoints that the tasks accept.
	MinInterval time.Duration
	// Postpones extends MinInterval to periodic checkpoints, unless the pipeline sets an interval.
	Postpones bool

	left standing
}

// Failure is why an attempt cannot go on.
type Failure struct {
	UID     string
	Attempt uint64
	Region  int
	Task    runtime.TaskID
	Err     error
}

// Start is everything that an attempt needs.
type Start struct {
	Pipeline string // name
	UID      string
	Born     int64 // when the pipeline was made, in microseconds
	Attempt  uint64
	Revision uint64 // of the pipeline
	// Regions are the attempts in which the graph's regions began; those of an
	// earlier one run on. None: all begin with this attempt.
	Regions  []uint64
	Graph    *jobgraph.Graph
	Manifest *snapshot.Manifest // nil: a first start
	// Newest gives the newest manifest with state of a region since the attempt in
	// which that began, or the one that it started from: files of Manifest may be swept
	// while state is still read from them. Nil: they stay.
	Newest func(ctx context.Context, region int, attempt uint64) (*snapshot.Manifest, error)
	// RestoredFrom is the manifest's checkpoint id.
	RestoredFrom uint64
	// Foreign: the manifest is of another's state, a savepoint's. All that is loaded
	// counts as changed, so that the first checkpoint holds it and names no file of the other.
	Foreign bool
	// RestoreConverted is like snapshot.Restore for an operator whose state has a former layout. It can be nil if none has.
	RestoreConverted func(context.Context, blob.Store, *snapshot.Manifest, *jobgraph.Operator, snapshot.Groups, snapshot.Loader) error
	// InexactSinks sets runtime.Job.InexactSinks.
	InexactSinks bool
	// Woken: the job slept until something came, which is probably little.
	Woken bool
	// Published: that checkpoint's output is visible already, so its
	// transactions need not, and must not, be looked at again.
	Published bool
	// Doubt is what the user decided about output of that checkpoint that is in doubt.
	Doubt connector.Doubt
	// LossAccepted is set if the user has accepted that destinations lack output of that checkpoint or earlier ones.
	LossAccepted bool
	// ChecksLaterOutput sets the field of operator.Context.
	ChecksLaterOutput bool
	// Trial: the revision has shown nothing yet, and one that ran well can take its place.
	Trial bool
	// PreviousConfigs contains the operator configurations of that other revision by operator ID.
	PreviousConfigs map[string]json.RawMessage
	// Resyncs contains operator.Context.Resyncs by operator ID.
	Resyncs map[string][]connector.ResyncRequest
	// Ephemeral promises that no checkpoint is ever triggered; see operator.Context.
	Ephemeral bool
	// Resumed is set from the resume of a failed job until its next checkpoint.
	Resumed bool
	// OnePass makes the first checkpoint contain the backlog of all sources; see catalog.Freshness.
	OnePass bool
	// Bounded promises that an ephemeral job reaches the end of its input, so retractable errors can wait for it.
	Bounded bool
	// Slots says who holds each slot: slot i is the i-th task of every stage that
	// is wide enough. None: all are here.
	Slots []Peer
	Self  uint64 // this worker among them
	// AwaitPublished is passed to tasks; see runtime.Services.
	AwaitPublished func(ctx context.Context, checkpoint uint64)
	// LastUsedID is at least the ID of every committed checkpoint and transaction, and below that of the next checkpoint.
	LastUsedID uint64
	// Requested and PauseChanged receive the events of the job's operator.CheckpointControl. They can be nil.
	Requested    func(attempt uint64, r operator.CheckpointRequest)
	PauseChanged func()

	ahead *ahead // what was loaded for it
}

// Peer is a worker that holds a slot of a job.
type Peer struct {
	Epoch   uint64
	Address string
}

// here says whether a task is this worker's.
func (s *Start) here(task int) bool {
	return len(s.Slots) == 0 || task < len(s.Slots) && s.Slots[task].Epoch == s.Self
}

// Worker runs the tasks that are assigned to one process, as one Job per pipeline. It executes the leader's decisions,
// and reports the results to Options.Reporter. It never restarts a task or starts a checkpoint by itself.
//
// A Worker is safe for concurrent use, except that the caller must serialize Start, Keep and Stop for each pipeline. The
// lock guards only the maps, so that a slow start or stop does not delay other pipelines.
//
// Invariants:
//   - Start rejects an attempt that is not newer than the running one. It stops the regions that restart, and waits for
//     their tasks, before it creates their replacements.
//   - Trigger, Committed and Durable take effect only for the running attempt. A delayed message of an earlier attempt
//     must not start a checkpoint or publish output.
type Worker struct {
	options     Options
	compactions chan struct{} // slots for large compactions

	mu    sync.Mutex // guards what follows
	jobs  map[string]*Job
	ahead map[string]*ahead
}

// New makes a worker.
func New(o Options) *Worker {
	slots := make(chan struct{}, max(maxprocs.Available()/2, 1))
	return &Worker{options: o, compactions: slots, jobs: map[string]*Job{}, ahead: map[string]*ahead{}}
}

// Start runs an attempt's tasks. What runs of an older attempt of the same
// pipeline is stopped first, but for regions that do not restart.
func (w *Worker) Start(s Start) error {
	maxprocs.Restore()
	j := w.job(s.UID)
	if j != nil {
		if old := j.Attempt(); old >= s.Attempt {
			return fmt.Errorf("cannot start attempt %d for pipeline %s: attempt %d is already running on this worker", s.Attempt, s.Pipeline, old)
		}
		w.Keep(s.UID, s.Regions)
		j = w.job(s.UID)
	}
	begun := j == nil
	if begun {
		j = newJob(w.options, s, w.compactions)
	}
	s.ahead = w.takeAhead(s.UID, s.Revision)
	regions, err := j.begin(s)
	if err != nil {
		s.ahead.close()
		if begun {
			j.memory.Close()
		}
		return fmt.Errorf("cannot start attempt %d for pipeline %s: %w", s.Attempt, s.Pipeline, err)
	}
	if begun {
		w.mu.Lock()
		w.jobs[s.UID] = j
		w.mu.Unlock()
	}
	j.run(regions)
	return nil
}

// Keep ends a pipeline's regions that are not of the attempts given, region by
// region; the others run on.
func (w *Worker) Keep(uid string, regions []uint64) {
	if j := w.job(uid); j != nil && j.keep(regions) == 0 {
		w.Stop(uid)
	}
}

// Stop ends a pipeline's tasks at once and waits for them; what they did after
// the last checkpoint is done again by the next attempt.
func (w *Worker) Stop(uid string) {
	w.mu.Lock()
	j := w.jobs[uid]
	delete(w.jobs, uid)
	w.mu.Unlock()
	if j != nil {
		j.stop()
	}
}

// Forget gives up what was loaded for an attempt that does not come here.
func (w *Worker) Forget(uid string) { w.dropAhead(uid, nil) }

// Close stops every job.
func (w *Worker) Close() {
	w.mu.Lock()
	jobs, aheads := w.jobs, w.ahead
	w.jobs, w.ahead = map[string]*Job{}, map[string]*ahead{}
	w.mu.Unlock()
	for _, a := range aheads {
		a.close()
	}
	var all sync.WaitGroup
	for _, j := range jobs {
		all.Go(j.stop)
	}
	all.Wait()
}

// Trigger starts a checkpoint.
func (w *Worker) Trigger(uid string, b element.Barrier) error {
	j := w.job(uid)
	if j == nil || j.Attempt() != b.Attempt {
		return fmt.Errorf("cannot trigger checkpoint %d for pipeline %s (attempt %d): %w", b.ID, uid, b.Attempt, ErrUnknownJob)
	}
	return j.trigger(b)
}

// Committed says that a checkpoint is in the catalog: its output may be shown.
func (w *Worker) Committed(uid string, attempt, checkpoint uint64) {
	if j := w.job(uid); j != nil && j.Attempt() == attempt {
		j.committed(checkpoint)
	}
}

// Durable reports that a committed checkpoint no longer depends on the checkpoint log, so sources can acknowledge its
// positions to external systems.
func (w *Worker) Durable(uid string, attempt, checkpoint uint64) {
	if j := w.job(uid); j != nil && j.Attempt() == attempt {
		j.durable(checkpoint)
	}
}

// Job gives a running job, for status and metrics; nil if there is none.
func (w *Worker) Job(uid string) *Job { return w.job(uid) }

// Held is the checkpoint that the job has under way, or has done its part of
// without having heard of the commit; 0 if there is none.
func (j *Job) Held() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.latest.ID > j.lastCommit {
		return j.latest.ID
	}
	return 0
}

// Jobs lists the uids of what runs here.
func (w *Worker) Jobs() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]string, 0, len(w.jobs))
	for uid := range w.jobs {
		out = append(out, uid)
	}
	return out
}

func (w *Worker) job(uid string) *Job {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.jobs[uid]
}
