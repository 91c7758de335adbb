package udf

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator"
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
	o.follows = old
	return nil
}

// agrees returns an error if the operator cannot continue with its predecessor's broadcast state although the graph is the
// same. Tasks store their copies with the function's field IDs.
func (o *Operator) agrees(broadcast []manifest.State) error {
	if o.follows == nil || slices.EqualFunc(broadcast, o.follows.broadcast, sameState) {
		return nil
	}
	return errors.New("the function's broadcast state declarations have changed")
}

func sameState(a, b manifest.State) bool {
	return a.Name == b.Name && a.Kind == b.Kind && a.Form == b.Form && a.Codec == b.Codec && a.Key == b.Key && a.Value == b.Value && slices.Equal(a.Placed, b.Placed)
}

// Succeed implements operator.Successor. It carries over the watermarks, the broadcast state and
// the counters.
func (o *Operator) Succeed(before operator.Operator) {
	old := before.(*Operator)
	o.follows = nil
	o.merger, o.passed, o.call.Watermark = old.merger, old.passed, old.call.Watermark
	o.continues(old)
	switch {
	case o.codes != nil:
		o.codes.begin()
	case old.codes != nil:
		o.ctx.Meter.Canary.Store(nil)
	}
	if o.copies != nil { // the new operator's copies are empty, and are closed with the old operator
		o.copies, old.copies = old.copies, o.copies
	}
	if o.keeper != nil {
		o.keeper.whole, o.keeper.until, o.keeper.ended = old.keeper.whole, old.keeper.until, old.keeper.ended
	}
}

// continues carries over the counters.
func (o *Operator) continues(old *Operator) {
	o.guest.before = old.stats()
	o.guest.before.MemoryBytes = 0
	o.processor.spent = old.worked()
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
