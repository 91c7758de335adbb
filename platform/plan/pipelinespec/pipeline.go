// Package pipelinespec is the typed description of a pipeline: its sources, operators, sinks and settings. SQL scripts
// (package sqlfile) and pipeline files (package pipelinefile) are both compiled to it, and it is the only input of the
// physical planner. It is independent of any syntax, and is stored with each revision.
package pipelinespec

import (
	"encoding/json"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/timeprecision"
	"github.com/weirstream/weir/platform/record/valuerange"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// MaxNameBytes is the maximum length of the name of a pipeline or of its parts.
const MaxNameBytes = 63

// Pos is a position in the source file.
type Pos = problem.Pos

// Text is a string with its source position.
type Text struct {
	Value string `json:"Value"`
	Pos   Pos    `json:"Pos"`
}

// Pipeline describes one pipeline. Positions refer to the text from which it was compiled.
type Pipeline struct {
	Name        Text `json:"Name"` // field pipeline
	Namespace   Text `json:"Namespace"`
	Module      Text `json:"Module"`      // the default module of operators
	Parallelism int  `json:"Parallelism"` // 0 selects the default
	// Follows is the autoscaling range, if any. Parallelism is then the value to plan for.
	Follows     Range         `json:"Follows,omitzero"`
	Errors      Policy        `json:"Errors"`
	DeadLetters Text          `json:"DeadLetters"` // topic
	Checkpoint  Checkpoint    `json:"Checkpoint"`
	State       State         `json:"State"`
	SleepAfter  time.Duration `json:"SleepAfter"`          // idle time before sleep; NoLimit means never, 0 unset
	Freshness   time.Duration `json:"Freshness,omitempty"` // how long input may accumulate while it sleeps
	MaxRestarts int           `json:"MaxRestarts"`
	Sources     []Source      `json:"Sources"`
	Operators   []Operator    `json:"Operators"`
	Sinks       []Sink        `json:"Sinks"`
	Functions   *Functions    `json:"Functions"` // nil if the pipeline has none
	// AllChanges makes sinks receive intermediate rows too, instead of the net changes of each checkpoint.
	AllChanges bool `json:"AllChanges,omitempty"`
	// TrustsRetractions is set if a pipeline file disables the equivalent of CheckRetractionsOption.
	TrustsRetractions bool `json:"TrustsRetractions,omitempty"`
	// Endpoints are the HTTP APIs that functions can await.
	Endpoints []Endpoint `json:"Endpoints,omitempty"`
	Processes []Process  `json:"Processes,omitempty"`
	// Warnings are those of the SQL script from which the file was compiled.
	Warnings []Problem `json:"-"`
	// SQL is set if the pipeline was written as a script.
	SQL bool `json:"SQL,omitempty"`
	// KeptOperators is set if the operators come from a job graph, because compiling the script would not keep their state.
	KeptOperators bool `json:"KeptOperators,omitempty"`
	// Inexact is the value of InexactOption.
	Inexact bool `json:"Inexact,omitempty"`
	// Defaults is as in jobgraph.Graph.
	Defaults map[string]string `json:"Defaults,omitempty"`
	// WithoutBackfill names the views that start from the current positions when they are added, as do their added columns.
	WithoutBackfill []string `json:"WithoutBackfill,omitempty"`
	// NoBackfill applies the same to all views and sinks.
	NoBackfill bool `json:"NoBackfill,omitempty"`
	// Indexes are the indexes of the views.
	Indexes []Index `json:"Indexes,omitempty"`
}

// StrictOption is the setting that makes overflows and invalid dates row errors.
const StrictOption = "pipeline.strict"

// InexactOption is the setting that accepts queries whose results can keep outdated rows.
const InexactOption = "pipeline.allow-inexact"

// SignedZerosDefault is the entry of Pipeline.Defaults that a pipeline has while its sinks' destinations can have separate
// entries for the keys 0 and -0. Its value lists the affected connectors. Users cannot set it.
const SignedZerosDefault = "signed-zero-keys"

// The entries of Pipeline.Defaults that concern how tables are read. A pipeline has one, with the value false, only while its
// state depends on that.
const (
	// CheckRetractionsOption is the setting that reports the unmatched retractions of a changelog without a primary key.
	CheckRetractionsOption = "pipeline.check-retractions"
	// IsolateOption is the table option that stores the rows of a table with a primary key once per set of columns. See ADR 155.
	IsolateOption = "scan.isolate-columns"
	// TruncateTimesDefault truncates the times of tables to their declared precision. Users cannot set it.
	TruncateTimesDefault = "truncate-times"
	// CheckCollationsDefault stops a CDC source if a column that is compared by bytes has a collation. Users cannot set it.
	CheckCollationsDefault = "check-collations"
)

// TableDefaults lists those entries.
var TableDefaults = []string{CheckRetractionsOption, IsolateOption, TruncateTimesDefault, CheckCollationsDefault}

// Checkpoint configures checkpoints and scheduled savepoints. Zero values select the defaults.
type Checkpoint struct {
	Interval time.Duration `json:"Interval"`
	MinPause time.Duration `json:"MinPause"`
	Timeout  time.Duration `json:"Timeout"`
	Retain   int           `json:"Retain"`
	// SavepointInterval is NoLimit if the pipeline has no scheduled savepoints. 0 means the server's default.
	SavepointInterval  time.Duration `json:"SavepointInterval"`
	SavepointRetention time.Duration `json:"SavepointRetention"`
}

// State configures the storage of keyed state.
type State struct {
	Backend Text `json:"Backend"` // Auto, Memory or Disk; empty means Auto
	// Expires is set if a SQL script has a state TTL.
	Expires bool `json:"Expires,omitempty"`
}

// The backends of keyed state.
const (
	Auto   = "auto"
	Memory = "memory" // an alias of Auto
	Disk   = "disk"
)

// Policy specifies how to handle a record that cannot be decoded or that a function rejects.
type Policy string

// The error policies. An empty policy inherits the pipeline's policy, which defaults to DeadLetter.
const (
	DeadLetter Policy = "dead_letter"
	Fail       Policy = "fail"
)

// Places maps option names, as written, to their source positions. The name of a nested option is prefixed with the
// name of its parent mapping and a dot.
type Places map[string]Pos

// Source is an input of the pipeline.
type Source struct {
	Name      Text            `json:"Name"`
	Topic     Text            `json:"Topic"`
	File      Text            `json:"File"`      // instead of Topic
	Connector Text            `json:"Connector"` // instead of both; configured by Options
	Format    Text            `json:"Format"`
	Columns   Text            `json:"Columns"`
	Key       Text            `json:"Key"` // the upsert key, as in a sink
	EventTime EventTime       `json:"EventTime"`
	Start     Text            `json:"Start"`
	Bounded   bool            `json:"Bounded"`
	Errors    Policy          `json:"Errors"`
	Options   json.RawMessage `json:"Options,omitempty"` // the connector and format options, if any
	Places    Places          `json:"Places"`            // of the options
	// Alone is set if the source has one split, such as a single file, so one task reads it. Operators that read it
	// without a shuffle run in that task, and watermarks stay in step with the rows.
	Alone bool `json:"Alone"`
	// VersionKey is the primary key of a changelog that a temporal join reads.
	VersionKey []string `json:"VersionKey,omitempty"`
	// Projections are the proper subsets of the columns that queries read; see source.Config.
	Projections [][]string `json:"Projections,omitempty"`
	// Identifying is as in source.Config.
	Identifying []string `json:"Identifying,omitempty"`
	// Precisions is as in source.Config.
	Precisions []timeprecision.Limit `json:"Precisions,omitempty"`
	// Ranges are the values that the filters of an ad hoc query or a local run accept.
	Ranges []valuerange.Range `json:"Ranges,omitempty"`
	Pos    Pos                `json:"Pos"`
	Line   int                `json:"Line,omitempty"` // of the CREATE TABLE statement
}

// The default and the minimum idle time before a pipeline sleeps. There is a minimum because going to sleep and waking
// up cost as much as processing many records.
const (
	DefaultSleepAfter = 10 * time.Second
	LeastSleepAfter   = time.Second
)

// NoLimit is the value of a duration that the file sets to none.
const NoLimit time.Duration = -1

// EventTime specifies how event times are extracted and how late rows may arrive.
type EventTime struct {
	// Time and Watermark are the SQL declarations, over the physical columns. If they are nil, Column applies.
	Time      *expr.Node    `json:"Time"`
	Watermark *expr.Node    `json:"Watermark"`
	Column    Text          `json:"Column"` // if empty, the time when the record was stored is used
	Lateness  time.Duration `json:"Lateness"`
	Idle      time.Duration `json:"Idle"`     // a drained split is idle after this; 0 selects the default
	MaxDrift  time.Duration `json:"MaxDrift"` // how far a split may run ahead of the slowest; 0 means no limit
	MaxAhead  time.Duration `json:"MaxAhead"` // the limit on future event times, or NoLimit; 0 selects the default
}

// Operator is either a function in a module or a native operator of a given kind.
type Operator struct {
	Name        Text            `json:"Name"`
	Module      Text            `json:"Module"`
	Function    Text            `json:"Function"`
	Kind        Text            `json:"Kind"`
	Inputs      []Input         `json:"Inputs"`
	Key         []Text          `json:"Key"` // of a native operator or a window; other functions declare their own
	Parallelism int             `json:"Parallelism"`
	Relational  bool            `json:"Relational"`      // it was planned from SQL, so Kind is not translated
	Gives       Text            `json:"Gives"`           // the output columns that a query expects of a function, if any
	Calls       []Call          `json:"Calls,omitempty"` // functions that its expressions call
	Errors      Policy          `json:"Errors"`
	CallTimeout time.Duration   `json:"CallTimeout"` // per function call; 0 selects the default
	MemoryMiB   int             `json:"MemoryMiB"`   // per instance; 0 selects the default
	Config      json.RawMessage `json:"Config,omitempty"`
	Window      json.RawMessage `json:"Window,omitempty"` // makes the function a window function
	Pos         Pos             `json:"Pos"`
	Line        int             `json:"Line,omitempty"` // of the first SQL statement that uses it
	// AlternateKeys are subsets of Key that determine its other columns.
	AlternateKeys [][]string `json:"AlternateKeys,omitempty"`
	// UniqueKey lists the columns that identify a row of a view, as the logical plan proves.
	UniqueKey []string `json:"UniqueKey,omitempty"`
}

// Stored returns the name, the kind and the configuration of a native operator as a job graph has them. It returns an
// empty operator if o is nil.
func (o *Operator) Stored() *jobgraph.Operator {
	if o == nil {
		return &jobgraph.Operator{}
	}
	return &jobgraph.Operator{ID: o.Name.Value, Kind: o.Kind.Value, Config: o.Config}
}

// MaxAlternateKeys is the number of columns that can identify a window: its start and its end.
const MaxAlternateKeys = 2

// Call identifies a UDF that expressions call.
type Call struct {
	Name      string `json:"Name"` // its name in expressions
	Module    Text   `json:"Module"`
	Function  Text   `json:"Function"`
	Aggregate bool   `json:"Aggregate,omitempty"` // the script declares it as an aggregate
	// SeparateCalls is set for an awaiting function whose equal calls must not share a result.
	SeparateCalls bool           `json:"SeparateCalls,omitempty"`
	Limits        FunctionLimits `json:"Limits,omitzero"`
	// ModelInputs and ModelOutputs name the declared columns if the module is an ONNX model. Function is then the model's name.
	ModelInputs  []string `json:"ModelInputs,omitempty"`
	ModelOutputs []string `json:"ModelOutputs,omitempty"`
}

// FunctionLimits are the limits of a SQL function. Zero selects the default.
type FunctionLimits struct {
	CallTimeout time.Duration `json:"CallTimeout"`
	MemoryMiB   int           `json:"MemoryMiB"`
}

// Input connects an input to an output, which is written as "name" or "name.output".
type Input struct {
	Name Text `json:"Name"` // the name of the function's input; can be empty if it has only one
	From Text `json:"From"`
	// Broadcast is set if the file states that the function declares a broadcast input.
	Broadcast bool `json:"Broadcast"`
}

// Sink is an output of the pipeline.
type Sink struct {
	Name        Text            `json:"Name"`
	Topic       Text            `json:"Topic"`
	File        Text            `json:"File"`
	Connector   Text            `json:"Connector"`
	Input       Text            `json:"Input"`
	Format      Text            `json:"Format"`
	Key         Text            `json:"Key"` // the record key: one or more columns, separated by semicolons
	Guarantee   Text            `json:"Guarantee"`
	Parallelism int             `json:"Parallelism"`
	Replaces    bool            `json:"Replaces"` // rows are upserts, even if the input is append-only
	Options     json.RawMessage `json:"Options,omitempty"`
	Places      Places          `json:"Places"`
	Pos         Pos             `json:"Pos"`
}

// Problem is a user-facing error in a file.
type Problem = problem.Problem

// ValidName reports whether s is a valid name for a pipeline, source, operator or sink.
func ValidName(s string) bool {
	if s == "" || len(s) > MaxNameBytes {
		return false
	}
	for i := range len(s) {
		c := s[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		if !letter && (i == 0 || !(c >= '0' && c <= '9' || c == '_' || c == '-')) {
			return false
		}
	}
	return true
}
