package runtime

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/stopwatch"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/barrier"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/local"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/wasmhost/profile"
)

// TaskSpec says what a task is made of.
type TaskSpec struct {
	Job    Job
	Stage  *jobgraph.Stage
	Index  int
	Inbox  *local.Inbox // nil for a source
	Inputs []int        // channel of the inbox -> input of the stage
	Edges  []EdgeSpec
}

// EdgeSpec is an outgoing edge and the sending ends to its target tasks.
type EdgeSpec struct {
	Edge    jobgraph.Edge
	Targets []Sender
	// NoWatermarks means that the targets ignore watermarks.
	NoWatermarks bool
}

// Task runs one parallel instance of a stage. The goroutine that calls Run owns the chain of operators and their state,
// and alternates between commands, input and timers, so operators require no locks. Other goroutines send it commands
// through channels, or use the fields that are atomic or guarded by mu. Committed and Durable call the operators
// directly.
//
// Invariants:
//   - A snapshot reflects all input before its barrier, and none after it. Elements that follow the barrier on a channel
//     wait in held until the barrier has arrived on all channels. Feedback channels are the exception; see barrier.Loop.
//   - The elements of a channel are handled in order. Once one is held, all later ones of its channel are held too. Held
//     elements keep their credits, which bounds held and applies backpressure to the sender.
//   - Operators are snapshotted in stream order, and the barrier is forwarded afterward. Rows that an operator emits at a
//     barrier therefore belong to the same checkpoint downstream.
//   - A checkpoint completes once per task, although both a trigger and a barrier can announce it. A task with open
//     inputs waits for the barrier. A source, or a task whose inputs have ended, acts on the trigger, so checkpoints
//     continue after a part of the job has finished.
//   - The task owns the key groups that GroupsOf returns. Hash edges route rows with TaskOf, so the two functions must
//     agree.
//   - Processing time never decreases. A task with keyed state stores its clock in each checkpoint, so that expired
//     values stay expired after a restart on a machine whose clock is behind.
//
// Any error or panic ends the task. A task is never restarted: a new one restores the last committed checkpoint.
type Task struct {
	id       TaskID
	spec     TaskSpec
	services Services
	events   Events
	control  chan element.Barrier
	looks    chan look
	wake     chan struct{}
	failure  chan error
	// interrupts ends an idle wait. It follows each trigger, wake-up, failure, alarm and cancellation, because the cost of
	// a select statement grows with its channels.
	interrupts chan struct{}

	// Owned by the task's goroutine.
	chain     *chain
	capacity  *capacity
	aligner   *barrier.Aligner
	merger    []*element.Merger // per stage input, over its channels
	local     []int             // channel -> its number within its input's merger
	open      []int             // stage input -> channels that have not ended
	held      [][]local.Message // per channel: what came behind the barrier
	trigger   element.Barrier   // last one told by command
	delayed   *element.Barrier  // the trigger that waits for the end of a transaction
	done      uint64            // id of the last barrier that was handled
	alignFrom time.Time
	clock     int64
	measured  int64  // when the size of its state was last published
	restoring bool   // some state is still to be loaded
	cycle     *cycle // nil without feedback edges
	braked    bool   // held has elements because an operator is full or blocks an input, or the pacer delays one
	drained   bool
	ended     bool

	endReported bool // follows ended once the operators have finished

	motion    motion // of a cycle
	busy      stopwatch.Watch
	began     atomic.Pointer[time.Time]
	heavy     []*heavy     // by outgoing edge; nil where rows do not go by key
	still     atomic.Int64 // until when; see Still
	meters    []*operator.Meter
	snapshots sync.WaitGroup

	mu   sync.Mutex      // guards what follows, and which operator a node has
	next *heirs          // see Renew
	runs *jobgraph.Stage // that it has gone over to; nil: the one that it began with
	over bool

	inputPacer *inputPacer // nil unless the inputs are aligned
	leadLimit  *leadLimit  // nil unless the head operator defers rows
}

// NewTask makes a task; Run starts it.
func NewTask(spec TaskSpec, services Services, events Events) *Task {
	t := &Task{
		id:   TaskID{Stage: spec.Stage.ID, Index: spec.Index},
		spec: spec, services: services, events: events,
		control: make(chan element.Barrier, MaxControl),
		looks:   make(chan look),
		wake:    make(chan struct{}, 1),
		failure: make(chan error, 1),

		interrupts: make(chan struct{}, 1),
	}
	for range spec.Stage.Operators {
		t.meters = append(t.meters, &operator.Meter{Profiler: &profile.Profiler{}})
	}
	for _, e := range spec.Edges {
		t.heavy = append(t.heavy, heavyOf(e))
	}
	return t
}

// ID names the task.
func (t *Task) ID() TaskID { return t.id }

// Meters gives the operators' meters, in the stage's order.
func (t *Task) Meters() []*operator.Meter { return t.meters }

// Stage is the stage that the task is an instance of: the one that it has gone over to, if it has.
func (t *Task) Stage() *jobgraph.Stage {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.runs != nil {
		return t.runs
	}
	return t.spec.Stage
}

// Began is when the task began to run; zero: it has not.
func (t *Task) Began() time.Time {
	if at := t.began.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// Busy is the time that the task has spent working since it started.
func (t *Task) Busy() time.Duration { return t.busy.Total() }

// Waited is the time that the task has spent waiting for those it sends to.
func (t *Task) Waited() time.Duration {
	sum := time.Duration(0)
	for _, e := range t.spec.Edges {
		if e.Edge.Feedback { // it never blocks the task, which replaces its targets while it opens
			continue
		}
		for _, target := range e.Targets {
			if w, ok := target.(interface{ Waited() time.Duration }); ok {
				sum += w.Waited()
			}
		}
	}
	return sum
}

// Trigger asks the task for a checkpoint. Tasks with live inputs wait for the
// barrier itself; sources, and tasks whose inputs have ended, act on it.
func (t *Task) Trigger(b element.Barrier) error {
	select {
	case t.control <- b:
		t.interrupt()
		return nil
	default:
		return fmt.Errorf("task %s: more than %d commands are queued", t.id, MaxControl)
	}
}

// Committers names the operators whose effects become visible on commit. It may
// be called once the task has opened.
func (t *Task) Committers() []string {
	var ids []string
	for _, l := range t.chain.listeners {
		if l.Publishes() {
			ids = append(ids, l.id)
		}
	}
	return ids
}

// Committed notifies the operators that a checkpoint is in the catalog. Any goroutine can call it once the task has sent
// its snapshot.
func (t *Task) Committed(id uint64) { t.notify(operator.Commit{Checkpoint: id}) }

// Durable notifies the operators that a committed checkpoint no longer depends on the checkpoint log. It is called like
// Committed.
func (t *Task) Durable(id uint64) { t.notify(operator.Commit{Checkpoint: id, Durable: true}) }

func (t *Task) notify(c operator.Commit) {
	for _, l := range t.chain.listeners {
		l.Committed(c)
	}
}

// Run works until ctx ends or something fails, and closes what it opened. A
// panic is reported as an error with its stack: it must not take other jobs down.
func (t *Task) Run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ctx, t.interrupt)()
	now := t.services.Clock()
	t.began.Store(&now)
	yield() // all tasks of a job open at the same time
	err := t.run(ctx)
	if t.services.AwaitPublished != nil && errors.As(err, new(operator.OrderlyFailure)) {
		t.services.AwaitPublished(ctx, t.done)
	}
	stopped := ctx.Err() != nil // then an error of having been cancelled is no news
	cancel()                    // snapshots that still wait for their turn give up
	t.snapshots.Wait()
	if t.cycle != nil {
		t.cycle.close()
	}
	err = errors.Join(err, t.disinherit())
	if t.chain != nil {
		err = errors.Join(err, t.chain.close())
	}
	for _, held := range t.held {
		for _, m := range held {
			if m.Element.Batch != nil {
				m.Element.Batch.Release()
			}
		}
	}
	if err != nil && !(stopped && errors.Is(err, context.Canceled)) {
		t.events.Failed(t.id, err)
	}
}

func (t *Task) run(ctx context.Context) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case state.Failure:
			err = r.Err
		case *expr.SizeError:
			err = r
		default:
			err = fmt.Errorf("task %s: %w", t.id, panics.New(r))
		}
	}()
	if err := t.prepare(ctx); err != nil {
		return err
	}
	t.events.Opened(t.id)
	if t.cycle != nil {
		t.cycle.start(ctx)
		if err := t.resume(); err != nil {
			return err
		}
	}
	if t.chain.source != nil {
		return t.runSource(ctx)
	}
	return t.runInputs(ctx)
}
