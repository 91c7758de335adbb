// Package diagnose finds the bottleneck of a pipeline. It converts a snapshot of facts to causes
// with suggested fixes, and has no side effects.
package diagnose

import "time"

// Facts is a snapshot of a pipeline. Unknown values are zero.
type Facts struct {
	Workflows Workflows

	Name, Namespace string
	Now             time.Time
	Wanted          bool // the desired state is running
	Widens          int  // the maximum parallelism of autoscaling, or 0 if it is disabled
	State           State
	Since           time.Time // when the pipeline entered this state

	TakenBack Rollback
	Canary    Canary

	Error    string // why the pipeline failed or is restarting
	Hint     string // how to fix Error
	Failures int    // consecutive failures
	Again    time.Time

	Lacks      string // the resource that is missing for a start, a semicolon, and the suggested action
	LacksSince time.Time
	Suspension string   // why the cluster runs no pipelines, or empty
	Holders    []Holder // the pipelines that occupy the slots
	Late       []string // workers whose tasks are not open yet
	Left       uint64   // bytes of state that are still to be loaded

	Asleep  bool
	Awake   string // a source that prevents sleep, and its kind; empty if there is none
	WakesOn []string
	WakesAt time.Time
	// ByProcessingTime is true if windows or sorting by processing time prevent sleep.
	ByProcessingTime bool

	Log         string // why JetStream rejects messages
	Store       string // why the object store cannot be read
	Checkpoint  Checkpoint
	Publishing  time.Time // the commit time of a checkpoint whose output is not published yet
	Stages      []Stage
	Behind      time.Time // since when there has been a continuous backlog
	ByEventTime bool      // the pipeline has event-time windows, joins or timers
	LateRows    []LateRows
	InputGaps   []InputGaps
	DeadLetters uint64   // that were neither repaired nor acknowledged
	Incomplete  []string // describes each view and sink that lacks rows
	Memory      Memory
}

// State is the job's state in the catalog.
type State string

// The states that have a diagnosis of their own. In all other states, the job's tasks are running.
const (
	Created    State = "created"
	Starting   State = "starting"
	Restarting State = "restarting"
	Stopping   State = "stopping"
	Draining   State = "draining"
	Stopped    State = "stopped"
	Failed     State = "failed"
	Finished   State = "finished"
)

// Holder is another pipeline that occupies slots.
type Holder struct {
	Name  string
	Slots int
}

// Checkpoint is the checkpoint in progress.
type Checkpoint struct {
	ID    uint64 // 0 if there is none
	Began time.Time
	Waits string // what the checkpoint is waiting for, according to the leader
	Stuck string // why it cannot be written, or empty
}

// Stage is a chain of operators that share their tasks.
type Stage struct {
	Name  string
	To    []int // the downstream stages, excluding cycles
	Tasks []Task
	Heavy []Key // hot keys in the stage's input
}

// Task is one parallel instance of a stage. Shares are fractions of the last few seconds.
type Task struct {
	Busy, Waited float64 // the share of time that the task is busy, and backpressured
	Records      float64 // input records per second
	Owes         bool    // the current checkpoint is waiting for this task
	Operators    []Operator
}

// Key is a hot key and a lower bound of its share of the rows.
type Key struct {
	Text  string
	Share float64
	Task  int // the task that owns the key
}

// Operator is one part of a task.
type Operator struct {
	ID     string
	Kind   Kind
	Topic  string  // the topic or other system that a source or sink is connected to
	Calls  float64 // the share of time spent in function calls
	Worked float64 // the share of time that those calls use a CPU
	Held   float64 // the share of time that calls wait for the namespace's CPU quota
	ExternalProblem
	Messages, Requests, Quarantined int64 // messages that are queued for servers, in flight, or failing permanently

	Lag    uint64 // the backlog of a source
	Splits Splits

	Watermark time.Time // that it has emitted
	Writer    Writer
}

// Kind is the category of an operator.
type Kind uint8

// The kinds.
const (
	Other Kind = iota
	Source
	Sink
	Server // remote functions and function requests
	Lookup // lookups in external tables
)

// ExternalProblem describes a problem with an external system.
type ExternalProblem struct {
	Problem string
	At      time.Time // the latest occurrence
	From    time.Time // when the problem started, if it is continuous
}

// Splits compares the partitions that a task reads.
type Splits struct {
	Reads         int
	Slow          string // the split that holds back the watermark, or empty
	SlowAt, Ahead time.Time
	Drained       time.Time // since when that split has had no backlog
	Behind        string    // the split with the largest backlog
	BehindLag     uint64
	Idle          bool // the source is idle, and the watermark advances without it
	Blocking      bool // the source has no records and holds back the watermark of other sources
}

// Canary describes a canary deployment. It is zero if there is none.
type Canary struct {
	Share  string // of the keys
	Since  time.Time
	Others uint64 // the revision that processes all other keys
	New    Code
	Old    Code
}

// Code holds the statistics of one of a canary's two versions.
type Code struct{ Records, Letters uint64 }

// Rollback is a revision that was rolled back automatically. It is zero if there is none.
type Rollback struct {
	Revision uint64
	At       time.Time
	Reason   string
	Canary   bool // the revision was a canary
}
