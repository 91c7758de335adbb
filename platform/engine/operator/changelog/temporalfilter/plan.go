// Package temporalfilter is the native operator for a condition on the current time, such as ts > NOW() - INTERVAL '1'
// HOUR. It inserts a row when the condition becomes true and retracts it when the condition becomes false.
//
// The operator is keyed by the columns that the condition reads. All rows of a key therefore enter and leave the result
// together, and need only one processing-time timer.
//
// With marks instead of a condition, the operator forwards all rows with a boolean column for each mark, and updates a row
// when one of these columns changes.
package temporalfilter

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "temporal_filter"

// Config is the operator's configuration in a job graph.
type Config struct {
	Condition *expr.Node `json:"condition,omitempty"`
	Marks     []Mark     `json:"marks,omitempty"` // instead of Condition
	// Changes is set if the input contains retractions. Rows in the result are then stored even if they never expire.
	Changes bool `json:"changes,omitempty"`
	// OutlastsInput delays the end of the output until the last timer has fired, unless the job is ephemeral.
	OutlastsInput bool `json:"outlasts_input,omitempty" lineage:"tuning"`
	// Until stops the clock, in the order of key groups. It is set in a replay of another pipeline.
	Until []Clock `json:"until,omitempty"`
}

// MaxMarks is the maximum number of marks of an operator.
const MaxMarks = 64

// Mark is an additional output column that reports whether a condition is currently true.
type Mark struct {
	Condition *expr.Node `json:"condition"`
	As        string     `json:"as" lineage:"result"`
}

// conditions returns the conditions in the order of their bits in a status.
func (c *Config) conditions() (all []*expr.Node) {
	if c.Condition != nil {
		all = append(all, c.Condition)
	}
	for _, m := range c.Marks {
		all = append(all, m.Condition)
	}
	return all
}

// output returns the input columns followed by the marks.
func (c *Config) output(in *schema.Schema) (*schema.Schema, error) {
	fields := slices.Clone(in.Fields)
	for _, m := range c.Marks {
		fields = append(fields, schema.Field{Name: m.As, Type: schema.Type{Kind: schema.Bool}})
	}
	return schema.New(fields...)
}

// The states of a key:
//
//	status: | a bit for each true condition 8 | time of the timer 8 | number of entries in rows 8 |
//	rows:   | digest of the row 16 | -> | count 8 | packed row |
const (
	statusState state.ID = iota
	rowsState
)

// Plan validates a configuration against the input. The output is a changelog with the columns of the input and the marks.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 || (c.Condition == nil) == (len(c.Marks) == 0) || len(c.Marks) > MaxMarks {
		return native.Plan{}, native.Refuse("", "a temporal filter requires exactly one input and a key, and must define either a condition or up to %d columns that depend on the current time", MaxMarks)
	}
	in := inputs[0].Schema
	var conditions []string
	for _, condition := range c.conditions() {
		if _, err := newSchedule(condition, in); err != nil {
			return native.Plan{}, native.Refuse("", "%v", err)
		}
		conditions = append(conditions, condition.String())
	}
	out, err := c.output(in)
	if err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	c.Changes = inputs[0].Changelog
	return native.Plan{Config: c, Output: out, Key: [][]string{key}, State: []jobgraph.State{
		{Name: "status", Kind: "value", Form: "framed", Codec: "temporal filter status", Value: strings.Join(conditions, "; ")},
		{Name: "rows", Kind: "map", Form: "hosted", Codec: "temporal filter rows", Value: in.String()},
	}}, nil
}

// Derive implements native.Deriver.
func (Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog = true
}
