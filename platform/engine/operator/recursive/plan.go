// Package recursive is the native operator for WITH RECURSIVE over bounded, append-only input.
//
// The first input is the result of the non-recursive term. The other inputs are the parts of the recursive term that do not
// depend on the recursion. When all inputs have ended, the operator runs the rest of the recursive term, which is a list of
// ordinary operators, over the rows of the previous iteration, until an iteration adds no rows.
package recursive

import (
	"encoding/json"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/repeat"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/engine/operator/transform/unnest"
	"github.com/weirstream/weir/platform/record/batch"
)

// Kind identifies the operator in job graphs.
const Kind = "recursive"

// MaxIterations stops a recursion that does not terminate.
const MaxIterations = 1_000_000

// Config is the operator's configuration in a job graph.
type Config struct {
	// Distinct is set for UNION, which discards the rows that are already in the result.
	Distinct bool `json:"distinct,omitempty"`
	// Key is set for USING KEY, which keeps one row per key.
	Key *Key `json:"key,omitempty"`
	// Steps are the operators of the recursive term. The last one returns the rows of an iteration.
	Steps []Step `json:"steps"`
}

// Key keeps, for each value of its columns, the first row in an order.
type Key struct {
	Columns []string    `json:"columns"`
	Order   ordering.By `json:"order"`
}

func (k *Key) validate(s *schema.Schema) error {
	if _, err := batch.NewKeyer(s, k.Columns); err != nil {
		return err
	}
	_, err := newRanking(k.Order, s)
	return err
}

// Step is an operator of the recursive term.
type Step struct {
	Kind   string          `json:"kind"`
	Config json.RawMessage `json:"config"`
	// Inputs are stream numbers. Stream 0 contains the rows of the previous iteration. It is followed by the operator's
	// other inputs, and then by the outputs of the earlier steps.
	Inputs []int    `json:"inputs"`
	Key    []string `json:"key,omitempty"`
}

// stepKind is a kind of operator that can be a step.
type stepKind struct {
	plan native.Planner
	new  func() operator.Operator
	// stateless is set if one instance can serve all iterations.
	stateless bool
}

var stepKinds = map[string]stepKind{
	calc.Kind:     {native.Typed(calc.Plan), func() operator.Operator { return calc.New() }, true},
	union.Kind:    {native.Typed(union.Plan), func() operator.Operator { return union.New() }, true},
	unnest.Kind:   {native.Typed(unnest.Plan), func() operator.Operator { return unnest.New() }, true},
	repeat.Kind:   {native.Typed(repeat.Plan), func() operator.Operator { return repeat.New() }, true},
	hashjoin.Kind: {native.Typed(hashjoin.Plan), func() operator.Operator { return hashjoin.New() }, false},
	hashagg.Kind:  {native.Typed(hashagg.Plan), func() operator.Operator { return hashagg.New() }, false},
}

// Supports reports whether an operator kind can be a step.
func Supports(kind string) bool { return stepKinds[kind].plan != nil }

// Plan validates a configuration against the inputs. The output has the columns of the first input.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) == 0 || len(key) > 0 || len(c.Steps) == 0 {
		return native.Plan{}, native.Refuse("", "a recursive query requires an input and a recursive step, and does not take a key")
	}
	var schemas []*schema.Schema
	for _, in := range inputs {
		if in.Changelog {
			return native.Plan{}, native.Refuse("", "a recursive query requires append-only inputs")
		}
		schemas = append(schemas, in.Schema)
	}
	if _, err := batch.NewKeyer(schemas[0], schemas[0].Names()); err != nil && c.Distinct {
		return native.Plan{}, native.Refuse("use UNION ALL", "UNION cannot remove duplicates from the recursive query, because its rows are not comparable: %v", err)
	}
	if c.Key != nil {
		if err := c.Key.validate(schemas[0]); err != nil {
			return native.Plan{}, native.Refuse("", "invalid column in USING KEY: %v", err)
		}
	}
	_, err := c.planSteps(schemas)
	return native.Plan{Config: c, Output: schemas[0]}, err
}

// Derive implements native.Deriver.
func (Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Times, out.ComputedTime = nil, nil
}

// planSteps returns the part of each step's context that describes the step.
func (c *Config) planSteps(inputs []*schema.Schema) ([]operator.Context, error) {
	streams := append([]*schema.Schema{}, inputs...)
	contexts := make([]operator.Context, len(c.Steps))
	for i, s := range c.Steps {
		if !Supports(s.Kind) {
			return nil, native.Refuse("", "a recursive term cannot contain an operator of kind %s", s.Kind)
		}
		ctx := &contexts[i]
		var stepInputs []native.Input
		for _, stream := range s.Inputs {
			if stream < 0 || stream >= len(streams) {
				return nil, native.Refuse("", "step %d in the recursive query refers to stream %d, which does not exist", i, stream)
			}
			ctx.Inputs, stepInputs = append(ctx.Inputs, streams[stream]), append(stepInputs, native.Input{Schema: streams[stream]})
		}
		p, err := stepKinds[s.Kind].plan(s.Config, stepInputs, s.Key)
		if err != nil {
			return nil, err
		}
		if ctx.Config, err = json.Marshal(p.Config); err != nil {
			return nil, err
		}
		ctx.Key, ctx.Outputs, streams = p.Key, []*schema.Schema{p.Output}, append(streams, p.Output)
	}
	if result := streams[len(streams)-1]; !result.Equal(inputs[0]) {
		return nil, native.Refuse("", "the recursive term returns the columns %s, expected %s", result, inputs[0])
	}
	return contexts, nil
}
