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

// Plan is a native operator whose configuration and inputs fit together.
type Plan struct {
	Config any // what the operator reads at Open
	State  []jobgraph.State
	Output *schema.Schema
	Key    [][]string // per input; nil: not keyed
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

// Side is an output beside the main one, which others read as OPERATOR.NAME.
type Side struct {
	Name   string
	Schema *schema.Schema
}

// Problem is a configuration that only its author can mend.
type Problem = problem.Problem

// Refuse makes a Problem.
func Refuse(hint, format string, args ...any) error {
	return Problem{Message: fmt.Sprintf(format, args...), Hint: hint}
}

// Decode reads a configuration and refuses fields that it does not know.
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

// RowError is a row that an operator cannot take in: a dead letter, where the
// pipeline has those. Else it fails the job, since only the author of the pipeline
// or of the data can mend it.
type RowError struct {
	Text string
	// Permanent says that later results would be wrong without the row: it fails the job in any case.
	Permanent bool
}

func (e *RowError) Error() string { return e.Text }

// UserFault marks the error for whoever decides about restarts.
func (e *RowError) UserFault() bool { return true }
