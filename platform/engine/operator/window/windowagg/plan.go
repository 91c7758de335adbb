package windowagg

import (
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "window"

// Config is the operator's configuration in a job graph. Durations are in microseconds.
type Config struct {
	Window string `json:"window"`                          // a window kind of package assigner
	Time   string `json:"time,omitempty" lineage:"column"` // the column; empty means the event time of the row
	Size   int64  `json:"size"`
	Slide  int64  `json:"slide,omitempty"`
	Offset int64  `json:"offset,omitempty"`
	// Zone is the time zone in which days start, if the time is an instant.
	Zone  string         `json:"zone,omitempty"`
	Calls []aggfunc.Call `json:"calls"`
	// As lists the column names of the start, end and last millisecond. A column with an empty name is omitted.
	As [3]string `json:"as" lineage:"result"`
	// Instants is set if start and end are also instants instead of local times.
	Instants bool `json:"instants,omitempty"`
	// Hidden is the number of leading key columns that are omitted from the output.
	Hidden int `json:"hidden,omitempty"`
	// Clock selects processing time: rows are assigned by their arrival time, and windows end in processing time.
	Clock bool `json:"clock,omitempty"`
	// Late emits late rows to a second output.
	Late bool `json:"late,omitempty"`
	// Emit adds early and late results.
	Emit trigger.Emit `json:"emit,omitzero"`
}

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 || inputs[0].Changelog {
		return native.Plan{}, native.Refuse("", "a window operator requires one append-only input and a key")
	}
	out, set, _, err := c.build(inputs[0].Schema, key)
	if err != nil {
		return native.Plan{}, err
	}
	shape := fmt.Sprintf("%s %d %d %d;", c.Window, c.Size, c.Slide, c.Offset)
	for _, call := range c.Calls {
		shape += fmt.Sprintf("%s(%s %s) %s;", call.Fn, call.Column, call.Filter, call.Type.Plain())
	}
	p := native.Plan{Config: c, Output: out, Key: [][]string{key}, State: []jobgraph.State{{
		Name: "slices", Kind: "aggregating", Form: jobgraph.InPanes, Width: set.Width(), Codec: "sql accumulators", Value: shape,
	}}}
	if !fits(set) || c.Emit.Updates() {
		p.State = perWindowStates(&c)
	}
	if c.Late {
		p.Side = []native.Side{{Name: "late", Schema: inputs[0].Schema}}
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	if out.Changelog = c.Emit.Updates(); out.Changelog {
		out.Keys = o.KeyWith(c.As[:2]...)
	} else {
		out.Times = []string{c.As[2]}
	}
}

// Aggregates implements aggfunc.Caller.
func (c Config) Aggregates() ([]aggfunc.Call, bool) { return c.Calls, false }

// WithAggregates implements aggfunc.Aggregation.
func (c Config) WithAggregates(calls []aggfunc.Call) any {
	c.Calls = calls
	return c
}

// Fits reports whether the aggregates have a fixed width, so that they can be stored in panes.
func Fits(calls []aggfunc.Call, in *schema.Schema) bool {
	set, err := aggfunc.New(calls, in, false)
	return err == nil && fits(set)
}

func fits(set *aggfunc.Set) bool { return !set.UsesMaps() && set.Width() <= state.MaxPaneWidth }

func (c *Config) build(in *schema.Schema, key []string) (out *schema.Schema, set *aggfunc.Set, at int, err error) {
	at = -1
	stamp := schema.Timestamp
	if c.Time != "" {
		if at = in.Index(c.Time); at < 0 {
			return nil, nil, 0, native.Refuse("", "column %q not found", c.Time)
		}
		if stamp = in.Fields[at].Type.Kind; stamp != schema.Timestamp && stamp != schema.DateTime {
			return nil, nil, 0, native.Refuse("", "column %s has type %s, but a window requires a timestamp", c.Time, in.Fields[at].Type)
		}
	}
	if err := assigner.Check(c.Window, c.Size, c.Slide); err != nil {
		return nil, nil, 0, err
	}
	if set, err = aggfunc.New(c.Calls, in, false); err != nil {
		return nil, nil, 0, err
	}
	if set.Valued() || set.Folds() {
		return nil, nil, 0, native.Refuse("", "this window operator does not support DISTINCT or user-defined aggregates")
	}
	var fields []schema.Field
	for _, k := range key[c.Hidden:] {
		i := in.Index(k)
		if i < 0 {
			return nil, nil, 0, native.Refuse("", "column %q not found", k)
		}
		fields = append(fields, in.Fields[i])
	}
	fields = append(fields, set.Results...)
	for i, name := range c.As {
		t := schema.Of(schema.DateTime)
		if i == 2 || c.Instants {
			t.Kind = stamp
		}
		if name != "" {
			fields = append(fields, schema.Field{Name: name, Type: t})
		}
	}
	if out, err = schema.New(fields...); err != nil {
		return nil, nil, 0, native.Refuse("", "invalid output schema: %v", err)
	}
	return out, set, at, nil
}
