package native

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Stream describes the rows of an operator's input or output.
type Stream struct {
	// Name is that of a side output. For an input, it names the output that is read, for messages.
	Name   string
	Schema *schema.Schema
	// Changelog is set if rows can retract earlier ones.
	Changelog bool
	// Keys are the unique keys whose changes all come from one task, in order (ADR 126).
	Keys []Key
	// Times are the time attributes: the columns that watermarks track.
	Times []string
	// ComputedTime is the event time of a source whose time attribute is a computed column.
	ComputedTime *expr.Node
	// RetractionMs is for how many milliseconds a row can be retracted, or 0 if there is no limit.
	RetractionMs int64
}

// Key is a set of columns in which no two rows are equal. An empty key means at most one row.
type Key struct {
	Columns []string
	Origin  KeyOrigin
}

// KeyOrigin marks the keys that only some decisions of the planner can use. Using more keys would remove stateful
// operators from the plans of running pipelines.
type KeyOrigin uint8

// The origins of a key, which can be combined.
const (
	Alternate  KeyOrigin = 1 << iota // only the start or only the end of a window identifies it
	ThroughUDF                       // the rows have passed a scalar UDF
	OfSessions                       // the key contains the bounds of a session window
)

// Operator is an operator with a typed configuration, and the streams that it reads and writes.
type Operator struct {
	Config          any        // a value of the kind's configuration type
	Key             [][]string // per input; nil if the operator is not keyed
	State           []jobgraph.State
	Inputs, Outputs []Stream
	// Redistributed is set if the operator's parallelism differs from that of its input.
	Redistributed bool
	// DeclaredMode is set if a connector or a module determines the changelog modes, and Outputs already has them.
	DeclaredMode bool
}

// Deriver is a configuration whose operator's output differs from the defaults of Operator.Derive.
type Deriver interface {
	// Derive adjusts the properties of the main output.
	Derive(o *Operator, out *Stream)
}

// Derive sets the properties of the outputs from the configuration and the inputs. The outputs must have their schemas.
//
// By default, the main output is a changelog if an input is one, and has no key. A stateless operator keeps the time
// attributes and the retraction period of its inputs. A Projector also keeps their keys.
func (o *Operator) Derive() {
	if len(o.Outputs) == 0 {
		return
	}
	out := &o.Outputs[0]
	*out = Stream{Schema: out.Schema, Changelog: out.Changelog && o.DeclaredMode}
	for i := range o.Inputs {
		out.Changelog = out.Changelog || o.Inputs[i].Changelog && !o.DeclaredMode
	}
	if len(o.State) == 0 {
		out.Times, out.RetractionMs = o.commonTimes(), o.InputRetractionMs()
		if len(o.Inputs) == 1 {
			out.ComputedTime = o.Inputs[0].ComputedTime
		}
	}
	if p, ok := o.Projection(); ok {
		p.derive(o, out)
	}
	if d, ok := o.Config.(Deriver); ok {
		d.Derive(o, out)
	}
	out.Times = slices.DeleteFunc(slices.Clone(out.Times), func(name string) bool { return out.Schema.Index(name) < 0 })
	for i := range o.Outputs {
		o.Outputs[i].RetractionMs = out.RetractionMs
	}
}

// Input returns an input, or a stream without columns if the operator has no such input.
func (o *Operator) Input(i int) *Stream { return streamAt(o.Inputs, i) }

// Output returns an output, or a stream without columns if the operator has no such output.
func (o *Operator) Output(i int) *Stream { return streamAt(o.Outputs, i) }

func streamAt(streams []Stream, i int) *Stream {
	if i >= len(streams) {
		return &Stream{Schema: &schema.Schema{}}
	}
	return &streams[i]
}

// KeyWith returns the key of the first input, followed by more columns.
func (o *Operator) KeyWith(more ...string) []Key {
	if len(o.Key) == 0 {
		return nil
	}
	return []Key{{Columns: slices.Concat(o.Key[0], more)}}
}

// InputRetractionMs returns the longest retraction period of the inputs, or 0 if one of them has no limit.
func (o *Operator) InputRetractionMs() (period int64) {
	for i := range o.Inputs {
		if o.Inputs[i].RetractionMs == 0 {
			return 0
		}
		period = max(period, o.Inputs[i].RetractionMs)
	}
	return period
}

// commonTimes returns the time attributes that all inputs have.
func (o *Operator) commonTimes() []string {
	return slices.DeleteFunc(slices.Clone(o.Input(0).Times), func(name string) bool {
		return slices.ContainsFunc(o.Inputs, func(in Stream) bool { return !slices.Contains(in.Times, name) })
	})
}
