// Package registry describes every operator kind: how it is planned and created.
// The planner, the server, local runs and tests all use it. To add an operator, add its package and one entry
// in registry.go.
package registry

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Origin is the kind of input from which the planner creates an operator.
type Origin uint8

const (
	// Internal operators are placed by the planner itself, for example for connectors and Wasm functions.
	Internal Origin = iota
	// PipelineFile operators are selected by `kind` in a pipeline file.
	PipelineFile
	// SQL operators implement the nodes of a logical plan.
	SQL
)

// Deps connects operators to the process that runs them. An operator whose dependencies are missing fails when it
// needs them.
type Deps struct {
	Source    source.Deps
	Sink      sink.Deps
	Lookup    lookupjoin.Deps
	Functions udf.Deps
	Tables    changelognormalize.Deps
	// AuthorizeFile returns an error if a pipeline may not read a file. If it is nil, all files are allowed.
	AuthorizeFile func(pipelineUID, path string) error
}

// Descriptor describes an operator kind.
type Descriptor struct {
	Kind        string // stored in job graphs, so it never changes
	Description string // one line for users
	Origin      Origin
	// Plan validates a configuration against its inputs. It is nil for Internal operators.
	Plan native.Planner
	New  func(Deps) operator.Operator
	// HotSwap is what may differ between two revisions if running tasks are to switch at a barrier.
	HotSwap jobgraph.Free
	// Final, if set, reports whether the operator cannot accept more rows on an input after that input has ended.
	Final func(config json.RawMessage, input int) bool
	// StatefulFunctions marks the parts of the stateful functions stage, which form a cycle.
	StatefulFunctions bool
	// MessageQueue names the state in which function messages wait for their delivery, if there is one.
	MessageQueue string
	// Messages is the role of an operator that the planner adds to that stage for the function types in it.
	Messages MessageRole
	// UserState is set if user code declares the operator's states, so that they can change with that code.
	UserState bool
	// EventTime is set if the operator assigns windows or waits for the watermark. Sources then do not become idle by default.
	EventTime bool
	// Paged is set if the operator holds only a bounded number of a key's entries at a time, or reserves memory for them.
	// Its collections can therefore stay on disk; see state.Descriptor.Paged.
	Paged bool
	// ImplicitStates follow the planned states, but are not part of the job graph.
	ImplicitStates []state.Descriptor
	// CombinesRows is set if an output row depends on several input rows, and ExpandsRows if the operator can
	// emit several rows for one. They determine whether a plan can produce intermediate rows.
	CombinesRows, ExpandsRows bool
	// RejectsByValue is set if the operator rejects the retraction of a row exactly if it rejects the row.
	RejectsByValue bool
	// Queryable is set if clients query the operator's state, which therefore exists before the first row.
	Queryable bool
	// facts returns the result of FactsOf. It is nil if the kind declares none.
	facts func(*jobgraph.Operator) Facts
	// awaits returns the result of Awaits. It is nil if the kind never awaits.
	awaits func(*jobgraph.Operator) bool

	// Config is the type to which a stored configuration is decoded. It is nil if the kind has no configuration.
	Config reflect.Type
	// Lineage is how the output follows from the inputs. Operator IDs depend on it, so it must not change.
	Lineage Lineage
	// ReplacesByKey is set if a retraction finds the stored row by its key instead of by all its values.
	ReplacesByKey bool
	// External is the kind of system that the operator calls for its rows.
	External External
	// Span is the kind of the operator's spans in a trace. Operators that users do not write have none.
	Span trace.Kind
	// AddressKey names the input columns with the type and the ID of a function, if state is stored by that address.
	AddressKey []string
	// KeepsLateRows is set if the operator counts late rows, but still processes them.
	KeepsLateRows bool

	// label describes an operator. The default is Description with the key. Job graphs store it, so it must not change.
	label func(*labelParts) string
	// bound returns what limits an operator's state. The default follows from the descriptions of its states.
	bound func(*jobgraph.Operator) StateBound
}

// MessageRole is an operator's role in passing messages between stateful functions.
type MessageRole uint8

// The roles.
const (
	NoMessages       MessageRole = iota
	RoutesMessages               // the head of the stage, which receives its feedback edge
	DeliversMessages             // its timers are the delayed messages
	ParksMessages                // its keys are the addresses whose function type is not defined
)

// Lineage selects how package lineage traces an operator. The tags of the configuration's fields provide the details.
type Lineage uint8

// The kinds of lineage.
const (
	Computed  Lineage = iota // the rows depend on the inputs, the key and the configuration
	Root                     // the rows come from an external system
	Projected                // the configuration is a native.Projector
	Unchanged                // the rows are those of the input
	United                   // the rows are those of all inputs, in any order
	Function                 // user code, which can be replaced without losing state, computes the rows
	Queued                   // like Projected, but the operator stores its input rows and their results
)

// External is a kind of system that an operator calls while it processes rows.
type External uint8

// The kinds of external systems. A shadow run can replay the responses of tables and endpoints.
const (
	NoExternal      External = iota
	ExternalTable            // queried by key
	Endpoint                 // an HTTP API or a model, whose response the row awaits
	RemoteFunctions          // code with side effects in another process
	Callbacks                // an HTTP API whose response is delivered as a message
)

// Lookup returns the descriptor of an operator kind.
func Lookup(kind string) (Descriptor, bool) {
	d := Of(kind)
	return *d, d != &unknown
}

var unknown Descriptor

// Of returns the descriptor of an operator kind, or an empty one if the kind is unknown. Do not modify it.
func Of(kind string) *Descriptor {
	for i := range descriptors {
		if descriptors[i].Kind == kind {
			return &descriptors[i]
		}
	}
	return &unknown
}

// Spans returns the kind of span for each kind of operator that appears in traces.
func Spans() map[string]trace.Kind {
	spans := map[string]trace.Kind{}
	for i := range descriptors {
		if d := &descriptors[i]; d.Span != 0 {
			spans[d.Kind] = d.Span
		}
	}
	return spans
}

// Kinds returns the sorted kinds of the operators with one of the given origins.
func Kinds(origins ...Origin) []string {
	var kinds []string
	for i := range descriptors {
		if slices.Contains(origins, descriptors[i].Origin) {
			kinds = append(kinds, descriptors[i].Kind)
		}
	}
	slices.Sort(kinds)
	return kinds
}

// New creates an operator.
func New(kind string, deps Deps) (operator.Operator, error) {
	d, ok := Lookup(kind)
	if !ok {
		return nil, fmt.Errorf("operator kind %q is not supported by this version; supported kinds are %s",
			kind, strings.Join(Kinds(Internal, PipelineFile, SQL), ", "))
	}
	return d.New(deps), nil
}

// HotSwap returns, per operator kind, what may differ between the job graphs of a hot swap.
func HotSwap() jobgraph.Leeway {
	leeway := jobgraph.Leeway{}
	for i := range descriptors {
		if d := &descriptors[i]; d.HotSwap != 0 {
			leeway[d.Kind] = d.HotSwap
		}
	}
	return leeway
}
