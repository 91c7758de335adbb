// Package jobgraph describes what a job runs: stages of chained operators and
// the edges between them. Every front door (a pipeline file, a module's own
// graph, later SQL and stateful functions) ends in a Graph, and the runtime
// knows only that. A Graph is stored as a blob named by its digest. The package
// is pure and must not know where a graph came from nor how it is run.
package jobgraph

import (
	"encoding/json"
	"fmt"
	"iter"
)

// FormatVersion is the version of the stored form. Package migrate decodes earlier ones.
const FormatVersion = 9

// Limits of one graph. A graph past one of them is refused by Validate.
const (
	MaxStages            = 256
	MaxOperatorsPerStage = 512 // stateful functions have one for each type
	MaxEdges             = 1024
	MaxParallelism       = 256 // the number of key groups
	MaxIDBytes           = 128
	MaxConfigBytes       = 2 << 20
)

// Graph is the physical plan of one revision of a pipeline. The catalog refers to it by the digest of its canonical
// encoding. Tasks and caches share a decoded graph without locks, so copy the parts that you change.
//
// The runtime relies on the following invariants, which Validate checks and Decode does not:
//   - The ID of a stage is its index, and an operator reads only the stage's inputs and earlier operators. A task can
//     therefore snapshot its operators in the order of the list.
//   - Operator IDs are unique in the graph, because checkpoints store state under them.
//   - The parallelism is at most the number of key groups, so every task owns at least one.
//   - The only cycles are feedback edges, each of which leads from a stage to itself. That stage also has another input.
//     In any other cycle, tasks would wait for each other's barriers.
//   - An edge has the schema of its upstream output, and every input of a stage is both fed and read.
//
// Stored graphs outlive releases, so their JSON field names and operator kinds cannot change without a migration. Decode
// rejects unknown fields, because a graph that ran without them could compute different results.
type Graph struct {
	Version int     `json:"version"`
	Stages  []Stage `json:"stages"`
	Edges   []Edge  `json:"edges"`
	// SQL is set if the pipeline was written as a script.
	SQL bool `json:"sql,omitempty"`
	// KeptOperators is set if the operators are those of an earlier graph, instead of the compiler's.
	KeptOperators bool `json:"kept_operators,omitempty"`
	// Defaults contains the values of the options that the text does not set, where the state depends on another value
	// than the compiler's default. Edits keep them, and an explicit backfill drops them.
	Defaults map[string]string `json:"defaults,omitempty"`
	// KeyLimit is the maximum size of keys and sorted values if it is lower than that of the state backend, and otherwise 0.
	// It lasts as long as the state, because the retraction of a rejected row must be rejected too.
	KeyLimit int `json:"key_limit,omitempty"`
	// EditedState is set if the state derives from an edited savepoint, and therefore cannot be recomputed from the sources.
	EditedState bool `json:"edited_state,omitempty"`
	// FormerDestinations identifies the tables and topics that only earlier revisions write to.
	FormerDestinations []string `json:"former_destinations,omitempty"`
}

// NarrowKeys reports whether the graph has a KeyLimit.
func (g *Graph) NarrowKeys() bool { return g.KeyLimit > 0 }

// StageID numbers a stage within its graph; it is the stage's index.
type StageID uint16

// Stage is a chain of operators that run in one task at one parallelism. The
// head takes the stage's inputs; operators refer to each other by index.
type Stage struct {
	ID          StageID    `json:"id"`
	Name        string     `json:"name"`
	Parallelism int        `json:"parallelism"`
	Operators   []Operator `json:"operators"`
}

// Operator is one transformation. ID is stable across revisions, because state
// belongs to it: it is given by the user or derived from names, never from a
// position in the graph.
type Operator struct {
	ID     string          `json:"id"`
	Kind   string          `json:"kind"`   // a name in the runtime's operator table: source, udf, aggregate, sink, …
	Config json.RawMessage `json:"config"` // read by the operator's kind alone
	// Inputs are the schemas (canonical text) that the operator takes, in order.
	Inputs []string `json:"inputs,omitempty"`
	// Outputs are the schemas that it gives, in order; 0 is the main one.
	Outputs []string `json:"outputs,omitempty"`
	// Key names the key columns per input; empty for an operator without keyed state.
	Key [][]string `json:"key,omitempty"`
	// State describes the operator's keyed state, so that drift is found before a start.
	State []State `json:"state,omitempty"`
	// Backend says where the state is while the job runs. It is no part of the
	// state's shape: files are the same, and a later revision may choose another.
	Backend Backend `json:"backend,omitempty"`
	// Upstream wires each input to an operator of the same stage; -1 is an edge into the stage.
	Upstream []Port `json:"upstream,omitempty"`
	// Label describes the operator for users, and Line is the line of its SQL statement. Only SQL has them.
	Label string `json:"label,omitempty"`
	Line  int    `json:"line,omitempty"`
	// Incomplete marks a view or a sink that may differ from its query's result, because a change was applied
	// without a backfill. Only SQL records it.
	Incomplete bool `json:"incomplete,omitempty"`
	// Declared is set if the operator of a pipeline file runs on an operator of another kind.
	Declared *Declaration `json:"declared,omitempty"`
	// NetChanges, if set, consolidates the operator's input.
	NetChanges *NetChanges `json:"net_changes,omitempty"`
	// RetractableErrors makes a rejected row wait until the next barrier for its retraction.
	RetractableErrors bool `json:"retractable_errors,omitempty"`
	// ConvertedFrom names the former layout of the operator's state, which is converted when a checkpoint that still has it is
	// restored. Later revisions keep it, because they can return to such a checkpoint.
	ConvertedFrom string `json:"converted_from,omitempty"`
	// Fault is set if the operator is known to compute wrong results. Its graph does not run.
	Fault *Fault `json:"fault,omitempty"`
}

// Fault is a known wrong result of an operator that an earlier release has planned.
type Fault struct {
	Cause string `json:"cause"`
	// Unretractable is set if today's operator would not retract the rows that this one has emitted.
	Unretractable bool `json:"unretractable,omitempty"`
}

// Declaration is the kind and the configuration of an operator as clients see them.
type Declaration struct {
	Kind   string          `json:"kind"`
	Config json.RawMessage `json:"config"`
}

// Public returns the kind and the configuration that APIs report. Kind and Config describe how the operator runs.
func (o *Operator) Public() Declaration {
	if o.Declared != nil {
		return *o.Declared
	}
	return Declaration{o.Kind, o.Config}
}

// Title names the operator in messages: by its label and line if it has them, and otherwise by its ID.
func (o *Operator) Title() string {
	switch {
	case o.Label == "":
		return o.ID
	case o.Line == 0:
		return fmt.Sprintf("%q", o.Label)
	}
	return fmt.Sprintf("%q (line %d)", o.Label, o.Line)
}

// Operators yields every operator with its stage.
func (g *Graph) Operators() iter.Seq2[*Stage, *Operator] {
	return func(yield func(*Stage, *Operator) bool) {
		for i := range g.Stages {
			for j := range g.Stages[i].Operators {
				if !yield(&g.Stages[i], &g.Stages[i].Operators[j]) {
					return
				}
			}
		}
	}
}

// Backend is where keyed state is kept while a job runs.
type Backend string

// The backends. Memory has no text, so that graphs without a word for it stay as
// they are.
const (
	InMemory Backend = ""
	OnDisk   Backend = "disk" // what is in use is in memory, the rest in files of the worker
)

// Port names an output of an operator within a stage. Operator -1 stands for
// the stage's own input with the number Output.
type Port struct {
	Operator int `json:"operator"`
	Output   int `json:"output"`
}

// State is the shape of one named state of an operator.
type State struct {
	Name     string `json:"name"`
	Kind     string `json:"kind"` // value, reducing, aggregating, list, map, timers
	Form     string `json:"form"` // framed, hosted, panes
	Codec    string `json:"codec"`
	Value    string `json:"value,omitempty"`
	Key      string `json:"key,omitempty"`
	Version  int    `json:"version,omitempty"`
	TTLMs    int64  `json:"ttl_ms,omitempty"`
	TTLOn    string `json:"ttl_on,omitempty"` // write, read_write
	MaxBytes int    `json:"max_bytes,omitempty"`
	Width    int    `json:"width,omitempty"` // of the fixed values of form panes, in bytes
}

// BroadcastState is the kind of maps that belong to no key: an operator of one task
// keeps them, and tells others.
const BroadcastState = "broadcast"

// Broadcasts says whether the operator keeps such state.
func (o *Operator) Broadcasts() bool {
	return len(o.State) > 0 && o.State[0].Kind == BroadcastState
}

// InPanes is the form of state that windows stand on: by slice of event time, then by
// key. It is kept in memory only.
const InPanes = "panes"

// Partitioning says which task of the target stage a row goes to.
type Partitioning string

// The partitionings of an edge.
const (
	Forward   Partitioning = "forward"   // task i to task i; both stages have one parallelism
	Hash      Partitioning = "hash"      // by key group of Edge.Key
	Broadcast Partitioning = "broadcast" // to every task
	Rebalance Partitioning = "rebalance" // round robin by batch
)

// Edge carries one operator's output to an input of another stage.
type Edge struct {
	From     StageID `json:"from"`
	Operator int     `json:"operator"` // index in From
	Output   int     `json:"output"`
	To       StageID `json:"to"`
	Input    int     `json:"input"` // the stage's input number
	// Partitioning and Key say where a row goes; Key names columns, for Hash only.
	Partitioning Partitioning `json:"partitioning"`
	Key          []string     `json:"key,omitempty"`
	Schema       string       `json:"schema"`
	// Feedback marks an edge that closes a cycle (stateful functions). It leads by
	// hash from a stage to itself, which has an input from outside too.
	Feedback bool `json:"feedback,omitempty"`
	// Durable edges go through a topic and so end a region.
	Durable bool `json:"durable,omitempty"`
}

// Inputs counts the inputs of a stage: one more than the highest number that an edge names.
func (g *Graph) Inputs(id StageID) int {
	n := 0
	for i := range g.Edges {
		if e := &g.Edges[i]; e.To == id && e.Input >= n {
			n = e.Input + 1
		}
	}
	return n
}
