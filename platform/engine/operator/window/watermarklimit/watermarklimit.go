// Package watermarklimit is the native operator that keeps event time in a replay equal to that of the original
// pipeline, so that both have closed the same windows when the replay's sources reach their bounds (source.Until).
//
// The watermark of an operator cannot be derived from the positions of its sources. It also depends on which inputs
// were idle earlier, and on the watermark delay, which may have been edited. A replay therefore has this operator
// before each input of a stateful operator, and its sources become idle when they have reached their bounds.
package watermarklimit

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// Kind identifies the operator in job graphs.
const Kind = "watermark_limit"

// Config is the operator's configuration in a job graph.
type Config struct {
	// Limit is the highest watermark that is forwarded.
	Limit int64 `json:"limit"`
	// Advance raises the watermark to Limit when the input becomes idle.
	Advance bool `json:"advance,omitempty"`
	// OnlyWhenIdle holds the watermark back until the input becomes idle, so that no row before that is late.
	OnlyWhenIdle bool `json:"only_when_idle,omitempty"`
	// StayActive hides the idleness of the input from downstream operators.
	StayActive bool `json:"stay_active,omitempty"`

	// The other fields name the origins of the limit, in the order of preference. They are used to move it.

	// Same is the operator of the original pipeline that computes the same rows.
	Same string `json:"same,omitempty"`
	// Similar are its operators that receive the undelayed watermark of the same sources.
	Similar []string `json:"similar,omitempty"`
	// Sources are the IDs of those sources.
	Sources []string `json:"sources"`
	// Delayed is set if an operator upstream holds the watermark back.
	Delayed bool `json:"delayed,omitempty"`
}

// Operator forwards rows, and limits watermarks.
type Operator struct {
	operator.Stateless
	meter  *operator.Meter
	config Config
	sent   element.Watermark
}

// New returns the operator.
func New() *Operator { return &Operator{sent: element.Watermark{Time: element.MinTime}} }

// Open reads the configuration.
func (o *Operator) Open(ctx *operator.Context) error {
	o.Output, o.meter = ctx.Output, ctx.Meter
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	return nil
}

// Lift removes the limit, for the input that follows the bounds of a replay.
func (o *Operator) Lift() { o.config = Config{Limit: element.MaxTime} }

// Process forwards the batch.
func (o *Operator) Process(_ int, b *batch.Batch) error { return o.Output.Emit(0, b) }

// Watermark forwards the limited watermark. The final watermark of a bounded input is not limited.
func (o *Operator) Watermark(_ int, w element.Watermark) error {
	if w.Time == element.MaxTime || w.Status == element.Finished {
		return o.Output.Watermark(w)
	}
	w.Time = max(min(w.Time, o.config.Limit), o.sent.Time)
	if o.config.OnlyWhenIdle && w.Status != element.Idle {
		w.Time = o.sent.Time
	}
	if w.Status == element.Idle {
		o.meter.Ripe.Add(1) // a new limit has to reach a checkpoint even without new records
		if o.config.Advance {
			w.Time = o.config.Limit
		}
		if o.config.StayActive {
			w.Status = element.Active
		}
	}
	if w == o.sent {
		return nil
	}
	o.sent = w
	return o.Output.Watermark(w)
}
