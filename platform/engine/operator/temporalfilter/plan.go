// Package temporalfilter is the native operator for a condition on the current time, such as ts > NOW() - INTERVAL '1'
// HOUR. It inserts a row when the condition becomes true and retracts it when the condition becomes false.
//
// The operator is keyed by the columns that the condition reads. All rows of a key therefore enter and leave the result
// together, and need only one processing-time timer.
package temporalfilter

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/native"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "temporal_filter"

// Config is the operator's configuration in a job graph.
type Config struct {
	Condition *expr.Node `json:"condition"`
	// Changes is set if the input contains retractions. Rows in the result are then stored even if they never expire.
	Changes bool `json:"changes,omitempty"`
}

// The states of a key:
//
//	status: | visible 1 | time of the timer 8 | number of entries in rows 8 |
//	rows:   | digest of the row 16 | -> | count 8 | packed row |
const (
	statusState state.ID = iota
	rowsState
)

// Plan validates a configuration against the input. The output is a changelog with the columns of the input.
func Plan(raw json.RawMessage, inputs []native.Input, key []string) (native.Plan, error) {
	var c Config
	if err := native.Decode(raw, &c); err != nil {
		return native.Plan{}, err
	}
	if len(inputs) != 1 || len(key) == 0 || c.Condition == nil {
		return native.Plan{}, native.Refuse("", "a temporal filter requires one input, a key and a condition")
	}
	in := inputs[0].Schema
	if _, err := newSchedule(c.Condition, in); err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	c.Changes = inputs[0].Changelog
	return native.Plan{Config: c, Output: in, Key: [][]string{key}, Changelog: true, State: []jobgraph.State{
		{Name: "status", Kind: "value", Form: "framed", Codec: "temporal filter status", Value: c.Condition.String()},
		{Name: "rows", Kind: "map", Form: "hosted", Codec: "temporal filter rows", Value: in.String()},
	}}, nil
}
