// Package view is the native operator that stores the rows of a materialized view as keyed state.
// Queries read the rows from checkpoints, so its only outputs are the writes to its indexes.
package view

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "view"

// Column is a column of the view with its SQL type.
type Column struct {
	Name string       `json:"name"`
	Type sqltype.Type `json:"type"`
}

// Config is the operator's configuration in a job graph.
type Config struct {
	Name    string   `json:"name"`
	Columns []Column `json:"columns"`
	// NativeTypes contains, by name, the database types of the string columns that do not compare by bytes. Only readers use them.
	NativeTypes map[string]string `json:"native_types,omitempty" lineage:"tuning"`
	// Counted is set if the view has no known key, so equal rows are counted. Otherwise a row replaces the one with the
	// same key.
	Counted bool `json:"counted,omitempty"`
	// Unordered is set if the changes of a key can arrive from several tasks, as after a join on other columns.
	Unordered bool `json:"unordered,omitempty"`
	// Added is the number of trailing input columns that were added without a backfill. They are NULL in earlier rows, and not
	// part of the key.
	Added int `json:"added,omitempty"`
	// TTLMs is how long a row is retained after it arrives. 0 means indefinitely.
	TTLMs int64 `json:"ttl_ms,omitempty" lineage:"tuning"`
	// Indexes receive the outputs from 1 on. The planner adds them after Plan.
	Indexes []Index `json:"indexes,omitempty" lineage:"tuning"`
}

// State is the name of the state that contains the rows.
const State = "rows"

// Plan validates the input. Without a key, rows are stored by all columns whose types can be keys.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 {
		return native.Plan{}, native.Refuse("", "a view requires exactly one input")
	}
	in := inputs[0].Schema
	c.Indexes = nil
	if c.Counted = len(key) == 0; c.Counted {
		c.Unordered = false
		for i := range in.Len() - c.Added {
			if in.Fields[i].Type.Kind.Keyable() {
				key = append(key, in.Fields[i].Name)
			}
		}
	}
	if len(key) == 0 {
		return native.Plan{}, native.Refuse("add a numeric or STRING column to the view", "none of the columns of view %s can be used as a key", c.Name)
	}
	l, err := newLayout(in, key)
	if err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	state := jobgraph.State{Name: State, Kind: "value", Form: "framed", Codec: "sql row", Value: l.rest.String()}
	if c.Counted {
		state.Codec = "sql counted rows"
	}
	if c.TTLMs > 0 {
		state.TTLMs, state.TTLOn = c.TTLMs, "write"
	}
	states := []jobgraph.State{state}
	if c.Unordered {
		state.Name, state.Codec = "overlapping rows", "sql counted rows"
		states = append(states, state)
	}
	return native.Plan{Config: c, Output: in, Key: [][]string{key}, State: states}, nil
}

// Derive implements native.Deriver.
func (Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog = false // a view emits no rows
}

// layout describes where the columns of a row are stored: in the state's key or in its value.
type layout struct {
	key, rest *schema.Schema
	restAt    []int // the input column of each column of rest
}

func newLayout(in *schema.Schema, key []string) (*layout, error) {
	l := &layout{}
	var err error
	if l.key, err = in.Project(key...); err != nil {
		return nil, err
	}
	var fields []schema.Field
	for i := range in.Fields {
		if l.key.Index(in.Fields[i].Name) < 0 {
			fields, l.restAt = append(fields, in.Fields[i]), append(l.restAt, i)
		}
	}
	if l.rest = new(schema.Schema); len(fields) > 0 {
		l.rest, err = schema.New(fields...)
	}
	return l, err
}
