// Package udf is the operator that runs a function of a Wasm module: it cuts
// batches into calls, lends the function the state of its keys, applies the
// effects, and isolates what makes it fail. It must not know how modules are
// stored, nor how tasks exchange batches.
package udf

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/wasmhost"
)

// Kind is the operator's name in job graphs.
const Kind = "udf"

// Limits of calls.
const (
	MaxRowsPerCall  = 4096
	MinRowsPerCall  = 16
	firstRows       = 512
	waryCalls       = 64               // do not grow after one was too much
	TargetCallTime  = time.Millisecond // what cuts aim at
	aimBytesPerCall = 1 << 20
	CallTimeout     = time.Second
	MaxFirings      = 1024 // per call
)

// Config is the operator's part of a job graph.
type Config struct {
	Module   string          `json:"module" lineage:"code"` // digest
	Function string          `json:"function" lineage:"identity"`
	Config   json.RawMessage `json:"config,omitempty"` // the function's own
	// Address is the type of a stateful function: its outputs get the caller's columns.
	Address string `json:"address,omitempty"`
	// Broadcast: the operator handles the function's broadcast inputs, and no others.
	Broadcast bool `json:"broadcast,omitempty" lineage:"identity"`
	// DeadLetters: refused rows go to the output after the function's own; otherwise they fail the job.
	DeadLetters bool `json:"dead_letters,omitempty"`
	// CallTimeoutMs and MemoryPages override the defaults.
	CallTimeoutMs int64  `json:"call_timeout_ms,omitempty"`
	MemoryPages   uint32 `json:"memory_pages,omitempty"`
	// Timers are the names of the function's timers by the number under which they are stored, where
	// that is not the function's own; empty for one that it has no more.
	Timers []string `json:"timers,omitempty"`
	// Canary: all this is for some of the keys only.
	Canary *Canary `json:"canary,omitempty"`
	// Endpoints are the endpoints that the function declares, by name.
	Endpoints map[string]endpoint.Config `json:"endpoints,omitempty"`
	// SeparateCalls is set for a scalar function with endpoints whose equal calls must not share a result.
	SeparateCalls bool `json:"separate_calls,omitempty"`
	// Workflow is set if the function is a workflow.
	Workflow bool `json:"workflow,omitempty"`
}

func (c *Config) text() json.RawMessage {
	b, err := json.Marshal(c)
	if err != nil {
		panic(fmt.Sprintf("udf: cannot encode the configuration: %v", err))
	}
	return b
}

// Modules gives compiled modules by digest.
type Modules interface {
	Module(ctx context.Context, digest string) (*wasmhost.Module, *manifest.Manifest, error)
	// Assets are those of the module's bundle.
	Assets(ctx context.Context, digest string) ([]frame.Asset, error)
}

// UserMetrics takes metrics that a function reports; any goroutine.
type UserMetrics interface {
	Metric(pipelineUID, operator string, gauge bool, name string, value float64)
}

// Deps is what the operator needs from its server.
type Deps struct {
	Modules Modules
	Metrics UserMetrics     // nil: dropped
	Quotas  *quota.Accounts // nil: no limits
	Trials  *Trials         // nil: each task has its own trial
	// Endpoints returns the environment of endpoint clients for the pipeline that ctx identifies.
	Endpoints func(ctx context.Context) endpoint.Env
	// BeforeCall, if set, may look at the instance before every call or close it,
	// as tests do: the host may replace an instance between any two calls.
	BeforeCall func(*wasmhost.Instance) error
}

// Operator runs one function.
type Operator struct {
	deps     Deps
	ctx      *operator.Context
	config   Config
	timeout  time.Duration
	sig      *frame.Signature
	inputs   []input
	outputs  []output
	merger   *element.Merger
	guest    guest
	quota    *quota.Account // nil: no limits
	reserved int64          // bytes of memory, of the quota
	rng      *rand.Rand
	dead     *deadletter.Writer

	call     frame.Call
	writer   frame.CallWriter
	write    func(dst []byte) // writer.Write as a value, made once
	effects  frame.Effects
	pick     []int32      // physical rows of the call
	resolved []state.Slot // slots of the batch's rows
	table    keytable.Table
	firstRow []int32      // of each key of the call, a physical row
	due      []state.Slot // of a call for timers
	meta     metaColumns
	hosted   overlay
	numbered numbering
	timed    timerNumbers
	rows     rowCauses
	firing   firingCauses
	keeper   *keeper // nil: it handles the inputs that are not broadcast
	copies   *copies // nil: nothing is broadcast to it
	codes    *codes  // nil: all keys have one code
	of       *codes  // whose part it is; nil: it is no part

	replay    *replay    // nil if the function does not await
	awaiter   *awaiter   // set for a function with endpoints
	workflows *workflows // set for the current version of a workflow
	retained  bool       // it runs an earlier version of a function that awaits, and shares awaiter and copies

	inExpression bool // it runs a scalar function for a calc

	broadcast []manifest.State // of the function
	follows   *Operator        // that it is to take over from; nil: it begins by itself, or has done so

	rowsPerCall int
	recorder    *recorder // nil: nobody wants to have the calls
	processor   processor
	turn        time.Duration // that calls have taken since others could run
	leastRows   int           // what tuning does not go below
	wary        int           // calls to come that do not grow
	statePerRow int           // bytes of framed state that came with a cause of the last call
	broken      broken
	trial       trial
	clock       int64
	passed      int64 // the watermark that stands downstream
}

var (
	_ operator.Async          = (*Operator)(nil)
	_ operator.CommitListener = (*Operator)(nil)
	_ operator.TimerScheduler = (*Operator)(nil)
	_ operator.Preparer       = (*Operator)(nil)
	_ operator.Successor      = (*Operator)(nil)
	_ operator.Recorder       = (*Operator)(nil)
)

// New makes the operator.
func New(d Deps) *Operator { return &Operator{deps: d} }

// Open starts the first instance of the module and binds the function's columns.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if o.config.Canary != nil {
		return o.openCodes()
	}
	o.timeout = CallTimeout
	if o.config.CallTimeoutMs > 0 {
		o.timeout = time.Duration(o.config.CallTimeoutMs) * time.Millisecond
	}
	background := context.Background()
	module, m, err := o.deps.Modules.Module(background, o.config.Module)
	if err != nil {
		return err
	}
	assets, err := o.deps.Modules.Assets(background, o.config.Module)
	if err != nil {
		return err
	}
	o.startTrial(m.SDK)
	f := m.Function(o.config.Function)
	if f == nil {
		return fmt.Errorf("module %s has no function %q", o.config.Module, o.config.Function)
	}
	if err := o.agrees(f.BroadcastState); err != nil {
		return err
	}
	from, to, states, err := o.part(f)
	if err != nil {
		return err
	}
	if err := o.bind(f, from, to); err != nil {
		return err
	}
	if err := o.bindAddress(f); err != nil {
		return err
	}
	if f.Awaits() && !f.Keyed() && o.keeper == nil && !o.inExpression && !o.retained {
		ordered := *ctx
		ordered.Output = &rowOrder{Output: ctx.Output}
		o.ctx, ctx = &ordered, &ordered
	}
	if o.config.DeadLetters {
		output := len(o.sig.Outputs)
		if o.keeper != nil {
			output = 1 // behind the changes
		}
		o.dead = deadletter.NewWriter(ctx.Identity, output, ctx.Output)
	}
	// The seed need not be secret or repeatable: exactly-once relies on neither.
	o.rng = rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), uint64(ctx.Task)))
	o.rowsPerCall, o.leastRows = firstRows, MinRowsPerCall
	o.passed, o.call.Watermark = element.MinTime, element.MinTime
	o.merger = element.NewMerger(len(o.inputs))
	o.call.FirstGroup, o.call.LastGroup = uint32(ctx.FirstGroup), uint32(ctx.LastGroup)
	o.call.Attempt, o.call.MaxOutput = uint32(ctx.Attempt), wasmhost.DefaultMaxOutputBytes
	o.call.States = make([]frame.StateValues, len(o.sig.States))
	o.write = func(dst []byte) { o.writer.Write(dst) }
	o.firing.open(o)
	if err := o.numbered.open(states, ctx.Shapes); err != nil {
		return err
	}
	if err := o.timed.open(o.sig.Timers, o.config.Timers); err != nil {
		return err
	}
	o.hosted.open(o, states)
	namespace, _, _ := strings.Cut(ctx.Pipeline, "/")
	o.guest.opening = module.Opening(namespace, OpenRequest(o.config, m, f, assets), wasmhost.InstanceOptions{MemoryPages: o.config.MemoryPages, Imports: &o.hosted})
	if o.deps.Quotas != nil {
		o.quota = o.deps.Quotas.Of(namespace)
		most := int64(o.guest.opening.MemoryBytes())
		if err := o.quota.Reserve(most); err != nil {
			return fmt.Errorf("cannot open function %s: %w", o.config.Function, err)
		}
		o.reserved = most
	}
	if err := o.renew(); err != nil {
		if trap, ok := trapOf(err); ok && (ctx.Trial || o.isCanary()) {
			return o.blame("open function %s: %v", o.config.Function, trap)
		}
		return fmt.Errorf("cannot open function %s: %w", o.config.Function, err)
	}
	if o.keeper != nil {
		return o.keeper.open(o, states)
	}
	if !f.Awaits() {
		return nil
	}
	o.replay = &replay{o: o, function: f}
	switch {
	case o.retained, o.inExpression:
		return nil
	case ctx.State == nil:
		return fmt.Errorf("function %s awaits endpoints, which is not supported in this position", f.Name)
	case f.Workflow != nil:
		return o.openWorkflows(f)
	}
	return o.openAwaiter(f)
}

// Watermark fires the event-time timers that are due and passes the merged watermark on.
// What is broadcast has no say: rules that nobody changes would hold event time back for ever.
func (o *Operator) Watermark(in int, w element.Watermark) error {
	if o.codes != nil {
		return o.codes.watermark(in, w)
	}
	if in >= len(o.inputs) {
		return nil
	}
	merged, changed := o.merger.Update(in, w)
	if !changed {
		return nil
	}
	if o.awaiter != nil {
		return o.awaiter.watermark(merged)
	}
	o.call.Watermark = merged.Time
	if o.ctx.State != nil {
		o.clock = o.ctx.Clock()
		if err := o.fire(state.EventTime, merged.Time); err != nil {
			return err
		}
	}
	o.passed = merged.Time
	return o.ctx.Output.Watermark(merged)
}

// Timers fires the processing-time timers that are due.
func (o *Operator) Timers(clockMicros int64) error {
	if o.codes != nil {
		return o.codes.timers(clockMicros)
	}
	if a := o.awaiter; a != nil && o.Status().BlockedInputs == 0 {
		return a.addTimers(state.ProcessingTime, clockMicros, a.input.Time)
	}
	if o.workflows != nil {
		return o.workflows.fire(clockMicros)
	}
	if o.keeper != nil && clockMicros >= o.keeper.until {
		return o.keeper.begin()
	}
	if o.ctx.State == nil || o.Status().BlockedInputs > 0 { // timers read what is broadcast, too
		return nil
	}
	if next, ok := o.ctx.State.NextTimer(state.ProcessingTime); !ok || next > clockMicros {
		return nil
	}
	o.clock = clockMicros
	return o.fire(state.ProcessingTime, clockMicros)
}

// Barrier freezes the keyed state; everything else is a cache.
func (o *Operator) Barrier(b element.Barrier) (operator.Snapshot, error) {
	if o.codes != nil {
		return o.codes.barrier()
	}
	if o.awaiter != nil {
		if err := o.awaiter.barrier(b); err != nil {
			return operator.Snapshot{}, err
		}
	}
	if o.workflows != nil {
		o.workflows.requests.lastBarrier = b.ID
	}
	if err := o.endTrial(); err != nil {
		return operator.Snapshot{}, err
	}
	if o.copies != nil {
		o.copies.settle()
	}
	if o.keeper != nil {
		// What waits for its first rules may have the barrier behind it.
		if err := o.keeper.begin(); err != nil {
			return operator.Snapshot{}, err
		}
	}
	if o.ctx.State == nil {
		return operator.Snapshot{}, nil
	}
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}

// EndOfInput has nothing to do where the last watermark has fired every timer.
func (o *Operator) EndOfInput(int) error {
	if o.keeper == nil {
		return nil
	}
	if o.keeper.ended++; o.keeper.ended < len(o.inputs) {
		return nil
	}
	return o.keeper.begin()
}

// Close ends the instance.
func (o *Operator) Close() error {
	if o.codes != nil {
		return o.codes.close()
	}
	o.trial.close()
	err := o.guest.close(context.Background())
	if o.awaiter != nil && !o.retained {
		err = errors.Join(err, o.awaiter.close())
	}
	if o.workflows != nil {
		err = errors.Join(err, o.workflows.close())
	}
	if o.copies != nil && !o.retained {
		err = errors.Join(err, o.copies.stored.Close())
	}
	if o.reserved > 0 {
		o.quota.Release(o.reserved)
		o.reserved = 0
	}
	return err
}

// renew replaces the instance. That is guest time too: a module's start functions run.
func (o *Operator) renew() error {
	if o.quota == nil {
		return o.guest.renew(context.Background())
	}
	turn, err := o.quota.Begin(o.ctx.Ending, &o.ctx.Meter.GuestHeld)
	if err != nil {
		return err
	}
	started := time.Now()
	err = o.guest.renew(context.Background())
	turn.End(time.Since(started))
	return err
}

// options bounds one call.
func (o *Operator) options(now time.Time) wasmhost.CallOptions {
	return wasmhost.CallOptions{
		Deadline:    now.Add(o.timeout),
		ClockMicros: o.call.Clock, Seed: o.call.Seed, MaxOutputBytes: o.call.MaxOutput + abi.EffectsSlackBytes,
	}
}

// UserError is a failure that only the user can mend: it fails the job.
type UserError struct {
	Text   string
	Canary bool // the new code of a canary is to blame
}

func (e *UserError) Error() string { return e.Text }

// UserFault marks the error for whoever decides about restarts.
func (e *UserError) UserFault() bool { return true }

// trapOf finds the report of a call that ended badly.
func trapOf(err error) (*wasmhost.Trap, bool) {
	var t *wasmhost.Trap
	ok := errors.As(err, &t)
	return t, ok
}
