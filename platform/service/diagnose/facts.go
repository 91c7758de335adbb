// Package diagnose finds the bottleneck of a pipeline. It converts a snapshot of facts to causes
// with suggested fixes, and has no side effects.
package diagnose

import "time"

// Facts is a snapshot of a pipeline. Unknown values are zero.
type Facts struct {
	Name, Namespace string
	Now             time.Time
	Wanted          bool // it is to run
	Widens          int  // up to this parallelism by itself; 0: it does not
	State           State
	Since           time.Time // when it came to that state

	TakenBack Rollback
	Canary    Canary

	Error    string // why it failed, or restarts
	Hint     string // what that wants of whoever reads it
	Failures int    // in a row
	Again    time.Time

	Lacks      string // what it does not find to start: the lack, then what to do, behind a semicolon
	LacksSince time.Time
	Holders    []Holder // who has slots meanwhile
	Late       []string // workers whose tasks are not open yet
	Left       uint64   // bytes of state that are still to be loaded

	Asleep  bool
	Awake   string // a source that keeps it from sleeping, and what that is; empty: none does
	WakesOn []string
	WakesAt time.Time

	Log         string // why the log refuses messages
	Store       string // why nothing can be read from the store of objects
	Checkpoint  Checkpoint
	Stages      []Stage
	Behind      time.Time // since when something waits to be read without a break
	ByEventTime bool      // something waits for event time: windows, joins, timers
	LateRows    []LateRows
	Memory      Memory
}

// State is the job's state in the catalog.
type State string

// The states that say something of their own; in all others its tasks run.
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
	ID    uint64 // 0: there is none
	Began time.Time
	Waits string // for what, as far as its leader knows
	Stuck string // why it cannot be written; empty: it can
}

// Stage is a chain of operators that share their tasks.
type Stage struct {
	Name  string
	To    []int // stages that take its rows, but for those round a cycle
	Tasks []Task
	Heavy []Key // that a large share of the rows has which come to it
}

// Task is one parallel instance of a stage. Shares are fractions of the last few seconds.
type Task struct {
	Busy, Waited float64 // at work; waiting for those it sends to
	Records      float64 // that it takes a second
	Owes         bool    // the checkpoint under way waits for it
	Letters      uint64  // records that it has refused since it started
	Operators    []Operator
}

// Key is a hot key and a lower bound of its share of the rows.
type Key struct {
	Text  string
	Share float64
	Task  int // that has it
}

// Operator is one part of a task.
type Operator struct {
	ID     string
	Kind   Kind
	Topic  string  // or what else a source or sink is connected to
	Calls  float64 // share of the time that its function takes
	Worked float64 // share of the time that a processor works on them
	Held   float64 // share of the time that calls wait for their namespace's part of the processors
	ExternalProblem
	Messages, Requests, Quarantined int64 // that wait for servers, are under way there, fail for good

	Lag    uint64 // sources: what waits to be read
	Splits Splits
}

// Kind is the category of an operator.
type Kind uint8

// The kinds.
const (
	Other Kind = iota
	Source
	Sink
	Server // functions elsewhere, and requests of functions
	Lookup // in tables elsewhere
)

// ExternalProblem describes a problem with an external system.
type ExternalProblem struct {
	Problem string
	At      time.Time // the last time
	From    time.Time // since when, if it has lasted since
}

// Splits compares the partitions that a task reads.
type Splits struct {
	Reads         int
	Slow          string // that holds event time back; empty: none does
	SlowAt, Ahead time.Time
	Drained       time.Time // since when nothing waits in it
	Behind        string    // in which most waits
	BehindLag     uint64
	Idle          bool // the source is idle, and the watermark advances without it
	Blocking      bool // the source has no records and holds back the watermark of other sources
}

// Canary describes a canary deployment. It is zero if there is none.
type Canary struct {
	Share  string // of the keys
	Since  time.Time
	Others uint64 // the revision whose code all other keys have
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
	Canary   bool // it was new code for some of the keys
}
