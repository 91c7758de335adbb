// Package customwindow is the operator that buffers the rows of windows for a window function.
//
// Each time a window fires, the operator emits one row with the key, the bounds and a list of the window's rows. The
// window function is an ordinary function operator downstream. A trigger is a stateless function that the operator
// calls for each event of a window; the operator stores the trigger's state and timers (ADR 100).
//
// With allowed lateness, the operator calls the window function itself and stores its results, so that the next firing
// can retract them.
package customwindow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// Operator buffers rows by key and window.
type Operator struct {
	deps   udf.Deps
	ctx    *operator.Context
	config Config
	*layout
	watermark *trigger.Watermark
	forwarded int64 // the last watermark that was passed downstream
	store     store
	keyer     *batch.Keyer
	format    *packed.Format
	out       *batch.Builder

	openFunction func(*operator.Context, udf.Config) (mapper, error)
	decider      *decider   // nil without a trigger
	retractor    *retractor // nil without Config.Retracting

	// The pending events, of which no two belong to the same key unless they are for the same row.
	events  []event
	pending map[state.Slot]bool
	packed  []byte // the rows of the pending events

	slots    []state.Slot
	firings  []state.Firing
	late     []int32
	key      *frame.Builder // the key that decodeKey decoded last
	contents *frame.Builder // the rows of the window that fires
}

var _ operator.Preparer = (*Operator)(nil)

// New returns the operator.
func New(d udf.Deps) *Operator {
	return &Operator{deps: d, openFunction: func(ctx *operator.Context, c udf.Config) (mapper, error) { return udf.OpenMapper(ctx, d, c) }}
}

// Prepare compiles the module of the trigger and the window function.
func (o *Operator) Prepare(ctx context.Context, config json.RawMessage) error {
	var c Config
	if err := json.Unmarshal(config, &c); err != nil {
		return err
	}
	var err error
	switch {
	case c.Trigger != nil:
		_, _, err = o.deps.Modules.Module(ctx, c.Trigger.Module)
	case c.Retracting != nil:
		_, _, err = o.deps.Modules.Module(ctx, c.Retracting.Module)
	}
	return err
}

// Open binds the configuration to the input and starts the functions.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	in := ctx.Inputs[0]
	if o.layout, err = o.config.bind(in, ctx.Key[0]); err != nil {
		return err
	}
	if o.keyer, err = batch.NewKeyer(in, ctx.Key[0]); err != nil {
		return err
	}
	o.keyer.Narrow() // functions receive the key
	if o.watermark, err = trigger.NewWatermark(1, ctx.Restored); err != nil {
		return err
	}
	o.watermark.AllowLateness(o.config.Lateness)
	o.ctx, o.forwarded, o.store = ctx, o.watermark.Passed(), store{Backend: ctx.State, config: &o.config}
	o.format, o.out, o.pending = packed.New(in), batch.NewBuilder(o.output), map[state.Slot]bool{}
	o.key, o.contents = frame.NewBuilder(o.keys), frame.NewBuilder(in)
	if o.config.Retracting != nil {
		function, err := o.openFunction(ctx, o.config.Retracting.Config)
		if err != nil {
			return err
		}
		o.retractor = newRetractor(o, function)
	}
	if o.config.Trigger == nil {
		return nil
	}
	function, err := o.openFunction(ctx, o.config.Trigger.Config)
	if err == nil {
		o.decider = newDecider(o, function)
	}
	return err
}

// Process adds rows to their windows.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	b, err := o.keyer.EncodeFitting(b, o.ctx.Refuse)
	if err != nil {
		return err
	}
	defer b.Release()
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Keys.Bytes, Offsets: o.keyer.Keys.Offsets}, o.keyer.Hashes, o.slots[:0])
	o.late = o.late[:0]
	for i, slot := range o.slots {
		if err := o.assign(slot, b, b.Row(i)); err != nil {
			return err
		}
	}
	if err := o.handleEvents(b); err != nil {
		return err
	}
	if err := trigger.DropLate(o.ctx, b, o.late, o.config.Late, max(len(o.results), 1)); err != nil {
		return err
	}
	return o.flush()
}

// flush passes the pending firings to the window function.
func (o *Operator) flush() error {
	if o.retractor != nil {
		return o.retractor.flush()
	}
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark handles the event-time timers that are due and forwards the watermark.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	merged, moved := o.watermark.Update(input, w)
	if !moved {
		return nil
	}
	if err := o.advance(eventClock, o.watermark.Passed()); err != nil {
		return err
	}
	o.forwarded = o.watermark.Passed()
	return o.ctx.Output.Watermark(merged)
}

// Timers handles the processing-time timers that are due.
func (o *Operator) Timers(now int64) error {
	if next, ok := o.ctx.State.NextTimer(state.ProcessingTime); !ok || next > now {
		return nil
	}
	return o.advance(processingClock, now)
}

// Barrier captures the state and the watermark.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	return operator.Snapshot{Keyed: o.ctx.State.Freeze(), Items: []snapshot.Item{o.watermark.Item(o.ctx.Task)}}, nil
}

// EndOfInput does nothing, because the final watermark has ended all windows.
func (o *Operator) EndOfInput(int) error { return nil }

// Close stops the functions.
func (o *Operator) Close() (err error) {
	if o.retractor != nil {
		err = o.retractor.function.Close()
	}
	if o.decider != nil {
		err = errors.Join(err, o.decider.function.Close())
	}
	return err
}
