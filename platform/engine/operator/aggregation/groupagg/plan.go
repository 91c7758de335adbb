package groupagg

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "group"

// Config is the operator's configuration in a job graph.
type Config struct {
	Calls   []aggfunc.Call `json:"calls"`
	Changes bool           `json:"changes,omitempty"` // the input contains retractions
	// Hidden is the number of key columns that are not part of the output.
	Hidden int `json:"hidden,omitempty"`
	// Always is set if a global aggregate has a result even while it has no input rows.
	Always bool `json:"always,omitempty"`
	// Closes is the key column with the window time. If it is set, a group has one result, when its window ends.
	Closes string `json:"closes,omitempty" lineage:"column"`
	// Delay holds back the watermark, in microseconds.
	Delay int64 `json:"delay,omitempty"`
	// Immediate emits the result of a window's group with its first rows instead. Later rows must not change the result.
	Immediate bool `json:"immediate,omitempty"`
	// Emit adds early and late results to a window.
	Emit trigger.Emit `json:"emit,omitzero"`
	// AtEnd emits one result per group, at the end of the input.
	AtEnd bool `json:"at_end,omitempty"`
	// TTLMs is how long a group is kept after its last change. Zero means no expiry.
	TTLMs int64 `json:"ttl_ms,omitempty" lineage:"tuning"`
	// Partial is set if the last input column contains partial accumulators. It is the schema that Calls refer to.
	Partial string `json:"partial,omitempty"`
	// Running is set for the aggregate operator of a pipeline file.
	Running *Running `json:"running,omitempty"`
}

// accumulators is the first state. The states for distinct values and maps follow if they are required.
const accumulators state.ID = 0

// Plan validates a configuration against the input and infers the output: the key, then the
// results.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 {
		return native.Plan{}, native.Refuse("", "an aggregation requires exactly one input, which must have a key")
	}
	c.Changes, c.Calls = c.Changes || inputs[0].Changelog, slices.Clone(c.Calls)
	for i := range c.Calls {
		call := &c.Calls[i]
		at := inputs[0].Schema.Index(call.Column)
		if c.Changes || at < 0 {
			continue
		}
		switch call.Fn {
		case "MIN", "MAX":
			call.Quick = inputs[0].Schema.Fields[at].Type.Kind.VarLen()
		case "COUNT", "SUM", "AVG": // these do not depend on the order of the values
			call.Quick = call.Distinct && c.Closes == "" && c.TTLMs == 0 && !call.Added // quick calls share their values
		}
	}
	out, set, err := c.build(inputs[0].Schema, key)
	if err != nil {
		return native.Plan{}, err
	}
	shape := ""
	for _, call := range c.Calls {
		shape += fmt.Sprintf("%s(%s %t %s) %s;", call.Fn, call.Column, call.Distinct, call.Filter, call.Type.Plain())
		if call.Quick {
			shape += "quick;"
		}
	}
	p := native.Plan{Config: c, Output: out, Key: [][]string{key}}
	if c.Running != nil {
		shape += c.runningShape(inputs[0].Schema)
	}
	p.State = []jobgraph.State{{Name: "accumulators", Kind: "aggregating", Form: "framed", Codec: "sql accumulators", Value: shape}}
	if set.Valued() {
		p.State = append(p.State, jobgraph.State{Name: "values", Kind: "value", Form: "framed", Codec: "sql distinct values", Value: shape})
	}
	if set.UsesMaps() {
		p.State = append(p.State, jobgraph.State{Name: "shelves", Kind: "map", Form: "hosted", Codec: "sql shelves", Value: shape})
	}
	for i := range p.State {
		if c.TTLMs > 0 {
			p.State[i].TTLMs, p.State[i].TTLOn = c.TTLMs, "write"
		}
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	out.Changelog, out.RetractionMs = !c.final(), c.TTLMs
	if c.Running != nil {
		out.Changelog = !c.Running.Appends
	}
	if c.Closes != "" && !out.Changelog {
		out.Times = []string{c.Closes}
	}
	switch keys := o.KeyWith(); {
	case c.Hidden == 0:
		out.Keys = keys
	case len(keys) > 0 && c.Hidden == len(keys[0].Columns): // all rows are one group
		out.Keys = []native.Key{{}}
	}
}

// Aggregates implements aggfunc.Caller.
func (c Config) Aggregates() ([]aggfunc.Call, bool) { return c.Calls, c.Changes }

// WithAggregates implements aggfunc.Aggregation.
func (c Config) WithAggregates(calls []aggfunc.Call) any {
	c.Calls = calls
	return c
}

// final reports whether a group emits a single result without updates.
func (c *Config) final() bool { return c.Closes != "" && !c.Emit.Updates() || c.AtEnd }

func (c *Config) build(in *schema.Schema, key []string) (*schema.Schema, *aggfunc.Set, error) {
	arguments, err := c.Arguments(in)
	if err != nil {
		return nil, nil, native.Refuse("", "%v", err)
	}
	set, err := aggfunc.New(c.Calls, arguments, c.Changes)
	if err != nil {
		return nil, nil, err
	}
	keys, err := in.Project(key[c.Hidden:]...)
	if len(key) == c.Hidden {
		keys, err = &schema.Schema{}, nil
	}
	if err != nil {
		return nil, nil, native.Refuse("", "%v", err)
	}
	fields := append(append([]schema.Field{}, keys.Fields...), set.Results...)
	out, err := schema.New(fields...)
	if err != nil {
		return nil, nil, native.Refuse("", "invalid output columns: %v", err)
	}
	return out, set, nil
}
