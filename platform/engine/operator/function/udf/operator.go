package udf

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/statefun/outbox"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// Operator runs one function. Open selects its mode, to which the other methods are delegated.
type Operator struct {
	mode     // nil before Open
	deps     Deps
	config   Config
	function *manifest.Function
	replaces *Operator // set between Follows and Succeed
}

var (
	_ operator.Async          = (*Operator)(nil)
	_ operator.CommitListener = (*Operator)(nil)
	_ operator.TimerScheduler = (*Operator)(nil)
	_ operator.Preparer       = (*Operator)(nil)
	_ operator.Successor      = (*Operator)(nil)
	_ operator.Recorder       = (*Operator)(nil)
	_ outbox.WorkflowRunner   = (*Operator)(nil)
)

// mode is one way to run a function. The driver is the simplest, and the others override some of its methods.
type mode interface {
	open(s setup) error
	Process(input int, b *batch.Batch) error
	Watermark(input int, w element.Watermark) error
	Timers(clockMicros int64) error
	Barrier(b element.Barrier) (operator.Snapshot, error)
	EndOfInput(input int) error
	// Close is also called if open has failed.
	Close() error
	operator.Async
	operator.CommitListener
	operator.TimerScheduler
	operator.Recorder
	// handOver and takeOver are the two sides of a hot swap.
	handOver() handover
	takeOver(handover)
}

// New returns an operator.
func New(d Deps) *Operator { return &Operator{deps: d} }

// Open selects the mode and starts the function.
func (o *Operator) Open(ctx *operator.Context) error {
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	s, err := newSetup(o.deps, ctx, o.config)
	if err != nil {
		return err
	}
	f := s.function
	if o.function, s.hotSwap = f, o.replaces != nil; s.hotSwap {
		if err := sameBroadcastState(f, o.replaces.function); err != nil {
			return err
		}
	}
	switch {
	case o.config.Canary != nil:
		o.mode = &canary{}
	case o.config.Broadcast:
		o.mode = &keeper{}
	case !f.Awaits():
		o.mode = &driver{}
	case ctx.State == nil:
		return fmt.Errorf("function %s awaits endpoints, which is not supported in this position", f.Name)
	case f.Workflow != nil:
		o.mode = &workflowHost{}
	default:
		o.mode = &awaiter{}
	}
	if hasBroadcastInputs(f) && !o.config.Broadcast {
		o.mode = &replica{mode: o.mode}
	}
	return o.open(s)
}

// Close closes the function's instances.
func (o *Operator) Close() error {
	if o.mode == nil {
		return nil
	}
	return o.mode.Close()
}

// IsWorkflow reports whether the operator runs a workflow with the given function type.
func (o *Operator) IsWorkflow(functionType []byte) bool {
	_, ok := o.mode.(*workflowHost)
	return ok && o.config.Address == string(functionType)
}

// Prepare compiles the module, which takes seconds if it is not cached.
func (o *Operator) Prepare(ctx context.Context, config json.RawMessage) error {
	var c Config
	if err := json.Unmarshal(config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if c.Canary != nil {
		if _, _, err := o.deps.Modules.Module(ctx, c.Canary.Others.Module); err != nil {
			return err
		}
	}
	_, _, err := o.deps.Modules.Module(ctx, c.Module)
	return err
}
