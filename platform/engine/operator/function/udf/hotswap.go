package udf

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/element"
)

// Follows implements operator.Successor.
func (o *Operator) Follows(before operator.Operator, config json.RawMessage) error {
	old, ok := before.(*Operator)
	if !ok {
		return fmt.Errorf("the operator being replaced has unexpected type %T", before)
	}
	var c Config
	if err := json.Unmarshal(config, &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if c.Broadcast != old.config.Broadcast || c.Address != old.config.Address {
		return errors.New("either the stateful function type or the broadcast input configuration has changed")
	}
	if c.Workflow || old.config.Workflow {
		return errors.New("changing a workflow requires a restart")
	}
	if len(c.Endpoints)+len(old.config.Endpoints) > 0 {
		return errors.New("a function that uses endpoints cannot be hot swapped, because its suspended handlers can complete only after a restart")
	}
	o.replaces = old
	return nil
}

// sameBroadcastState returns an error if a function cannot continue with its predecessor's broadcast state although the
// graph is the same. Tasks store their copies with the function's field IDs.
func sameBroadcastState(now, was *manifest.Function) error {
	if !slices.EqualFunc(now.BroadcastState, was.BroadcastState, sameState) {
		return errors.New("the function's broadcast state declarations have changed")
	}
	return nil
}

func sameState(a, b manifest.State) bool {
	return a.Name == b.Name && a.Kind == b.Kind && a.Form == b.Form && a.Codec == b.Codec && a.Key == b.Key && a.Value == b.Value && slices.Equal(a.Placed, b.Placed)
}

// Succeed implements operator.Successor.
func (o *Operator) Succeed(before operator.Operator) {
	o.replaces = nil
	o.takeOver(before.(*Operator).handOver())
}

// handover is what a hot swap carries over in addition to keyed state. The mode can change, as when a canary starts.
type handover struct {
	merger            *element.Merger
	watermark, passed int64
	usage             usage
	copies            *copies     // of a replica
	initialLoad       initialLoad // of a keeper
}

func (d *driver) handOver() handover {
	h := handover{merger: d.merger, watermark: d.runners[0].call.Watermark, passed: d.runners[0].passed, usage: d.usage()}
	h.usage.memoryBytes = 0 // the instances are closed next
	return h
}

func (d *driver) takeOver(h handover) {
	d.merger, d.before = h.merger, h.usage
	for _, r := range d.runners {
		r.call.Watermark = h.watermark
		r.pass(h.passed)
	}
	d.ctx.Meter.Canary.Store(d.canaryMeter)
}

// Follows implements operator.Successor. The operator is stateless.
func (o *Calc) Follows(before operator.Operator, _ json.RawMessage) error {
	if _, ok := before.(*Calc); !ok {
		return fmt.Errorf("the operator being replaced has unexpected type %T", before)
	}
	return nil
}

// Succeed implements operator.Successor.
func (o *Calc) Succeed(before operator.Operator) {
	old := before.(*Calc)
	o.before = old.before
	for _, v := range old.values {
		o.before.add(v)
	}
}
