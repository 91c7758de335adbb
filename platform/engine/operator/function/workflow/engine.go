// Package workflow schedules the handlers of workflows: their steps, mailboxes, signals, timers and requests. It runs
// user code only through the interface Guest.
//
// A workflow is a stateful function whose handlers await by replay. Unlike the handlers of a keyed function, they can stay
// suspended for days, so a suspended handler is stored in the keyed state of its address. Memory is only a cache.
//
//	message -> idle address: start its handler <------------------------------ next message of the mailbox
//	           suspended address: mailbox   |                                              ^
//	                                        +-> completed: apply the effects --------------+
//	                                        \-> suspended: send its new messages, start its steps
//	                                         -> failed: pause until an operator retries or ends it
//	reply, signal, timer, response, cancellation -> complete a step; resume or replay the handler
package workflow

import (
	"cmp"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// Guest runs the handlers of a workflow, and emits their output.
type Guest interface {
	// NewHandler returns the journal, the code and the minor ABI version of a handler that starts now.
	NewHandler() (_ *replay.Journal, _ replay.CodeVersion, minor int)
	// Run calls a handler until it is suspended, ends or yields.
	Run(Invocation) (Outcome, error)
	// Resident reports whether a handler continues without a replay, and Evict ends that.
	Resident(*replay.Journal) bool
	Evict(*replay.Journal) error
	// Reject makes a message a dead letter, and reports the reason to its caller. In a job without dead letters, it fails
	// the job unless the rejection is tolerated.
	Reject(message *batch.Batch, reason string, tolerated bool) error
	// AnswerWithError only reports the reason to the caller.
	AnswerWithError(message *batch.Batch, reason string) error
	// Send emits a message on behalf of a handler.
	Send(from, to functions.Address, typename string, value []byte, time int64) error
	// PublishUsage updates the metrics of the guest.
	PublishUsage()
}

// Invocation is one call of a handler.
type Invocation struct {
	Message *batch.Batch // one row: the message that started the handler; nil if it is resident
	Slot    state.Slot   // of the address
	Journal *replay.Journal
	Code    *replay.CodeVersion // on which the handler has started
	// ReadOnly forbids steps and discards state changes.
	ReadOnly bool
	Records  replay.Records
	// Long asks to keep the handler resident. Its replay is then interrupted when Yield returns true.
	Long  bool
	Yield func() bool
	// ResultCall is the ID of a caller whose reply becomes Outcome.Result instead of a message.
	ResultCall string
}

// Outcome is the result of an Invocation. The messages of its turn have been emitted.
type Outcome struct {
	replay.Turn
	Result    *functions.Reply
	Completed bool // its state changes have been applied
	Yielded   bool
	Failure   string
	Diverged  bool // the failure is a divergence from the journal
}

// Options configure an engine.
type Options struct {
	Endpoints map[string]endpoint.Config
	// Workflows are the function types whose handlers are canceled together with their callers.
	Workflows []string
	// DiscardFailed rejects the message of a failed handler instead of pausing the handler.
	DiscardFailed bool
	// Retention replaces DefaultRetention unless it is 0.
	Retention time.Duration
}

// Engine runs the addresses of one workflow in one task. Its methods correspond to those of an operator.
type Engine struct {
	ctx       *operator.Context
	function  *manifest.Function
	guest     Guest
	endpoints *async.Endpoints
	options   Options
	cache     handlerCache
	requests  requests
	replays   replayQueue
	sliceEnds int64
	yield     func() bool // sliceEnded, so that a call allocates no closure
	incoming  *batch.Builder
	due       []state.Firing
	head      *dispatch.Operator // nil if timers ignore backlogs
}

// New returns an engine, which the caller must close before its endpoints.
func New(ctx *operator.Context, f *manifest.Function, guest Guest, endpoints *async.Endpoints, o Options) *Engine {
	w := &Engine{ctx: ctx, function: f, guest: guest, endpoints: endpoints, options: o, incoming: batch.NewBuilder(functions.Message)}
	if len(ctx.Upstream) > 0 && w.durable() {
		w.head, _ = ctx.Upstream[0].(*dispatch.Operator)
	}
	r := &w.requests
	r.w = w
	r.gate.Open(ctx, len(f.Endpoints) > 0)
	r.backlog = async.Backlog{Checkpoints: ctx.Checkpoints, Wake: ctx.Wake, MaxRows: MaxPendingRequests}
	r.calls = async.New[requestResult](0, ctx.Wake) // each queue has its own limit
	r.pending, w.cache.handlers = map[string]*pendingRequest{}, map[string]*handler{}
	w.cache.dirty, w.yield = map[string]*handler{}, w.sliceEnded
	return w
}

// durable reports whether the job takes checkpoints.
func (w *Engine) durable() bool { return !w.ctx.Ephemeral && w.ctx.Checkpoints != nil }

// Restore schedules the requests that were pending at the checkpoint.
func (w *Engine) Restore() error { return w.requests.restore() }

// Woken continues replays, delivers responses and sends further requests.
func (w *Engine) Woken() error {
	w.beginSlice()
	if err := w.runQueued(); err != nil {
		return err
	}
	return w.advance()
}

// advance ends each event of the task.
func (w *Engine) advance() error {
	if err := w.requests.advance(); err != nil {
		return err
	}
	if len(w.replays.queued) > 0 {
		w.ctx.Wake()
	}
	return w.shrink()
}

// Status counts only requests and replays, so a pipeline can sleep while handlers await other steps.
func (w *Engine) Status() operator.Status {
	s := w.requests.backlog.Status()
	s.Pending += len(w.replays.queued)
	s.Unfinished = s.Pending > 0
	return s
}

// Barrier starts a new epoch of requests, and stores the cached handlers.
func (w *Engine) Barrier(id uint64) error {
	w.requests.gate.Barrier(id)
	return cmp.Or(w.requests.recordRetries(), w.flush())
}

// Committed releases the requests that a checkpoint has stored. It is safe for concurrent use.
func (w *Engine) Committed(c operator.Commit) { w.requests.gate.Committed(c) }

// Close cancels the outstanding requests.
func (w *Engine) Close() {
	w.requests.gate.Close()
	w.requests.calls.Close()
	w.requests.backlog.Close()
}
