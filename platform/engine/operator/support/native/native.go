// Package native contains the types by which an operator describes itself to the planner: its columns, its state, and the
// properties of its output. It does not depend on any operator, or on how a plan becomes a job graph.
package native

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Input is a stream that an operator reads.
type Input = Stream

// Plan describes a native operator whose configuration is valid for its inputs.
type Plan struct {
	Config any // what the operator reads at Open
	State  []jobgraph.State
	Output *schema.Schema
	Key    [][]string // per input; nil if the operator is not keyed
	Side   []Side     // further outputs
}

// Outputs returns the outputs of the operator, without their properties.
func (p *Plan) Outputs() []Stream {
	outputs := []Stream{{Schema: p.Output}}
	for _, side := range p.Side {
		outputs = append(outputs, Stream{Name: side.Name, Schema: side.Schema})
	}
	return outputs
}

// Planner validates a configuration against its inputs. The configuration is typed, or a json.RawMessage.
type Planner func(config any, inputs []Input, key []string) (Plan, error)

// Typed returns the Planner for a Plan function. That function must not modify what its configuration refers to.
func Typed[C any](plan func(C, []Input, []string) (Plan, error)) Planner {
	return func(config any, inputs []Input, key []string) (Plan, error) {
		c, err := ConfigAs[C](config)
		if err != nil {
			return Plan{}, err
		}
		return plan(c, inputs, key)
	}
}

// ConfigAs returns a configuration that is a C, and decodes one that is a json.RawMessage.
func ConfigAs[C any](config any) (c C, err error) {
	switch config := config.(type) {
	case C:
		return config, nil
	case json.RawMessage:
		err = Decode(config, &c)
		return c, err
	}
	return c, fmt.Errorf("the configuration is a %T, but a %T is required", config, c)
}

// Side is a side output, which other operators read as OPERATOR.NAME.
type Side struct {
	Name   string
	Schema *schema.Schema
}

// Problem is a configuration error that only the pipeline's author can fix.
type Problem = problem.Problem

// Refuse returns a Problem with a hint and a formatted message.
func Refuse(hint, format string, args ...any) error {
	return Problem{Message: fmt.Sprintf(format, args...), Hint: hint}
}

// Decode parses a configuration and rejects unknown fields.
func Decode(raw json.RawMessage, into any) error {
	if len(raw) == 0 {
		raw = json.RawMessage("{}")
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.DisallowUnknownFields()
	d.UseNumber()
	if err := d.Decode(into); err != nil {
		return Refuse("", "config: %v", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return Refuse("", "config: unexpected data after the first value")
	}
	return nil
}

// RowError reports a row that an operator cannot process. The row becomes a dead letter if the pipeline has dead
// letters. Otherwise it fails the job, because only the author of the pipeline or of the data can fix it.
type RowError struct {
	Text string
	// Permanent is set if later results would be wrong without the row. The error then always fails the job.
	Permanent bool
}

func (e *RowError) Error() string { return e.Text }

// UserFault marks the error as the user's fault for the restart policy.
func (e *RowError) UserFault() bool { return true }
