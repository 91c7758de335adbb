package registry

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The common causes of non-determinism, as messages name them.
const (
	ImpureFunction = "a non-deterministic function"
	ArrivalOrder   = "the order in which rows arrive"
	LastRowOfKey   = "the order of rows that have the same key"
	LateRows       = "which rows are late"
	ProcessingTime = "processing time"
	StateTTL       = "a state TTL"
	Rounding       = "floating-point rounding"
)

// Facts describes the behavior of a configured operator. Services branch on facts instead of kinds.
type Facts struct {
	// Declared is false if the descriptor declares no facts. Such an operator is assumed to be non-deterministic.
	Declared bool

	// Nondeterminism names what can change the output if the same records are replayed, with another interleaving of
	// partitions and sources. It omits the causes that lie in a source's connector.
	Nondeterminism []string
	// FollowsArrival is set if the order in which a key's rows arrive defines its result, and does not only break ties.
	FollowsArrival bool
	// DecodesChanges is set if the operator turns append-only rows into updates or deletes.
	DecodesChanges bool
	// KeyOrigin traces some output columns to the input. It is nil if they cannot be traced.
	KeyOrigin func(columns []string) KeyOrigin
	// EmitsAtEnd is set if the operator emits a row at the end of its input even if it has received none.
	EmitsAtEnd bool
	// Requests and Timers are set if output can be pending after a row was received, other than for a built-in watermark
	// trigger. The manifest of a keyed function declares both instead.
	Requests, Timers bool

	// Timing lists the settings that determine the watermarks at which rows are emitted. Equal entries mean equal timing,
	// even for different kinds. TimedByRows is set instead if the rows themselves determine those watermarks.
	Timing      [][]any
	TimedByRows bool
	// UsesWatermark is set if the state or the output may depend on the watermark.
	UsesWatermark bool
	// DelaysWatermark is set if the operator forwards a watermark that is behind that of its inputs.
	DelaysWatermark bool
	// FollowsClock is set if the result changes over time without new input.
	FollowsClock bool

	// StoresOpenWindows is set if late rows do not affect the state, because it contains only open windows.
	StoresOpenWindows bool
	// StoresTable is set if the state is the current contents of the input table, which its changes cannot restore.
	StoresTable bool
	// TransientState is set if the state is emptied soon after a start, or is rebuilt from other state, so that removing
	// the operator loses nothing.
	TransientState bool
	// Accumulators describes the value that is stored for each group. It is nil if there is no such value.
	Accumulators *Accumulators

	// Projection is set if the operator only filters rows and computes columns. Computed maps the columns that are the
	// result of a call, which can fail, to whether they are nullable.
	Projection bool
	Computed   map[string]bool
	// MergesInputs is set if the operator forwards the rows of several inputs without combining them.
	MergesInputs bool
	// ReadsVersions is set if the operator uses earlier versions of the rows of its second input.
	ReadsVersions bool
	// EmitsHistory is set if the operator turns the changes of its input into rows.
	EmitsHistory bool

	// Lookup is the external table that the operator queries, or nil.
	Lookup *LookupTable
	// FunctionTypes lists the types of stateful functions to which the operator routes messages.
	FunctionTypes []string
	// Workflow is the type of the workflow that the operator runs, if it can be started by ID.
	Workflow string

	ignoresWatermark bool // although the operator has state
}

// KeyOrigin states the condition under which a replay produces every combination of values that some output columns had
// in the first run. The zero value means that there is no such condition.
type KeyOrigin struct {
	// SameInput is set if it suffices that the operator receives the same rows.
	SameInput bool
	// SameColumns is set if it suffices that the operator receives every combination of values in Columns.
	SameColumns bool
	Columns     []string
	// NeedsLateRows is set if the replay must also accept the rows that are late.
	NeedsLateRows bool
}

// Accumulators describes the stored accumulators of an aggregation.
type Accumulators struct {
	Calls     []aggfunc.Call
	Changelog bool // the input contains retractions
}

// LookupTable is an external table that is queried by key.
type LookupTable struct {
	Connector string
	Options   json.RawMessage
	Columns   string   // the schema of the requested columns
	InputKey  []string // the input columns that are looked up
	Key       []string // the table's columns that they must equal
}

// FactsOf returns the facts of an operator. It decodes the configuration, so do not call it per record.
func FactsOf(o *jobgraph.Operator) (f Facts) {
	if declare := Of(o.Kind).facts; declare != nil {
		f = declare(o)
		f.Declared = true
	}
	f.UsesWatermark = f.UsesWatermark || len(o.State) > 0 && !f.ignoresWatermark
	f.dependsOn(StateTTL, hasTTL(o))
	return f
}

// ExternalDependencies names what an operator's output depends on, other than its input rows and their order.
func ExternalDependencies(o *jobgraph.Operator) []string {
	f := FactsOf(o)
	if Of(o.Kind).UserState { // whether a function is deterministic is unknown
		f.Nondeterminism = nil
		f.dependsOn(StateTTL, hasTTL(o))
	}
	f.dependsOn(ProcessingTime, f.FollowsClock || o.Kind == source.Kind && source.UsesProcessingTime(o.Config))
	return slices.DeleteFunc(slices.Clone(f.Nondeterminism), func(cause string) bool {
		return cause == ArrivalOrder || cause == LastRowOfKey || cause == LateRows || cause == Rounding
	})
}

// Awaits reports whether an operator stores rows or handlers that wait for a response.
func Awaits(o *jobgraph.Operator) bool {
	awaits := Of(o.Kind).awaits
	return awaits != nil && awaits(o)
}

// IdleUntilInput reports whether starting an operator other than a source or a sink has no effect before its first row.
func IdleUntilInput(o *jobgraph.Operator) bool {
	d := Of(o.Kind)
	return d.Origin != Internal && d.External == NoExternal && !d.Queryable
}

func hasTTL(o *jobgraph.Operator) bool {
	return slices.ContainsFunc(o.State, func(s jobgraph.State) bool { return s.TTLMs > 0 })
}

func (f *Facts) dependsOn(cause string, applies bool) {
	if applies && !slices.Contains(f.Nondeterminism, cause) {
		f.Nondeterminism = append(f.Nondeterminism, cause)
	}
}

// fixed declares facts that do not depend on the configuration.
func fixed(f Facts) func(*jobgraph.Operator) Facts {
	f.Nondeterminism = slices.Clip(f.Nondeterminism) // callers append to it
	return func(*jobgraph.Operator) Facts { return f }
}

// deterministic declares that an operator's output depends only on its input, and that no other fact applies.
var deterministic = fixed(Facts{})

// derived declares facts that follow from the configuration.
func derived[C any](facts func(*jobgraph.Operator, *C) Facts) func(*jobgraph.Operator) Facts {
	return func(o *jobgraph.Operator) Facts {
		var c C
		_ = json.Unmarshal(o.Config, &c) // the planner has validated it
		return facts(o, &c)
	}
}
