package scheduler

import "github.com/weirstream/weir/raftmeta/catalog"

// Event is what a Core is told. Workers are named by the epoch of their registration.
type Event interface{ event() }

// BecameLeader begins a leadership. State is whole: the shell has called
// Barrier. Seed feeds the jitter. Workers then report again what they reported
// before: TasksReady, SourcesEnded and OutputPublished of what they run.
type BecameLeader struct {
	Seed  uint64
	State *catalog.State
}

// LostLeadership ends it: nothing more is decided, and no answer to a proposal counts.
type LostLeadership struct{}

// CatalogChanged is a move of the catalog, as raftmeta's Watch tells it.
type CatalogChanged struct {
	State   *catalog.State
	Changes []catalog.Change
	Resync  bool
}

// Tick lets time pass; every 20 to 100 ms is right.
type Tick struct{}

// WorkerConnected: a registered worker opened its connection to the leader.
type WorkerConnected struct{ Worker uint64 }

// WorkerSeen: a worker's heartbeat, with a counter per job of whatever changes a
// checkpoint: records read, timers fired. A counter begins at 0 with each attempt.
type WorkerSeen struct {
	Worker   uint64
	Progress []Progress
}

// Progress is a worker's counter for one job.
type Progress struct {
	UID     string
	Attempt uint64
	Count   uint64
	// Still: its readers have caught up, nothing is under way, and no timer is due soon.
	Still bool
}

// WorkerClosed: the connection closed, which is told from silence: its tasks are given away at once.
type WorkerClosed struct{ Worker uint64 }

// TasksReady: all of a worker's tasks of a job are open and run under its newest
// attempt, those of regions that did not restart included.
type TasksReady struct {
	Worker  uint64
	UID     string
	Attempt uint64
}

// SourcesEnded: all sources of the job on that worker reached their end. A worker without a source says so at once.
type SourcesEnded struct {
	Worker  uint64
	UID     string
	Attempt uint64
}

// TaskFailed: a task ended by an error. Attempt is that of its region.
type TaskFailed struct {
	Worker   uint64
	UID      string
	Attempt  uint64
	Region   int
	Class    catalog.ErrorClass
	Text     string
	Evidence catalog.Digest // a blob with the whole report, if there is one
	Own      bool           // the revision's own doing, which another one may not have
	Canary   bool           // the doing of code that some of the keys have
}

// Ack: a worker has done its part of a checkpoint; all its tasks' segments and prepared output are stored.
type Ack struct {
	Worker  uint64
	UID     string
	Attempt uint64
	ID      uint64
	Part    Part
}

// Part is opaque here: what the shell needs to write a worker's line of a manifest.
type Part struct {
	Inline   []byte // at most MaxPartBytes
	Object   string // or the name of an object with its digest
	Digest   catalog.Digest
	Prepared bool // the part holds sink transactions
	// Moved is what Progress counted when the part was taken, and nothing behind it; 0: not known.
	Moved uint64
	// Same is the committed checkpoint of this attempt to which the last one of a stop adds nothing; 0: there is none.
	Same uint64
	// LastTransaction is the highest transaction ID that sinks have claimed, if it exceeds the checkpoint's.
	LastTransaction uint64
	// Cost is the time that the worker spent on the part, and MinInterval the shortest interval between on-demand
	// checkpoints that it accepts, both in microseconds.
	Cost, MinInterval int64
	// Postpones extends MinInterval to periodic checkpoints, unless the pipeline sets an interval.
	Postpones bool
}

// CheckpointNeeded requests any checkpoint later than After, because output is waiting for it. An urgent request
// overrides the interval and the pause. An awaited one overrides an explicit interval, because a caller would time out.
type CheckpointNeeded struct {
	Worker  uint64
	UID     string
	Attempt uint64
	After   uint64
	Urgent  bool
	Awaited bool
}

// Decline: a worker cannot take part, and says why: a full disk, a blob store that is away.
type Decline struct {
	Worker  uint64
	UID     string
	Attempt uint64
	ID      uint64
	Reason  string
}

// Holding: what a worker still waits for in a checkpoint under way; a newer word replaces an older one.
type Holding struct {
	Worker  uint64
	UID     string
	Attempt uint64
	ID      uint64
	Tasks   []string // such as `count[3] input 1`
	Handled uint64   // by those tasks so far; while it grows, they are slow and not stuck
}

// CheckpointHeld: a worker has a checkpoint of its attempt under way that an
// earlier leader began, or has done its part and not heard of the commit. It is
// said before TasksReady. What changed in that epoch is in no other checkpoint, so
// this leader has to finish that one first.
type CheckpointHeld struct {
	Worker  uint64
	UID     string
	Attempt uint64
	ID      uint64
	Kind    CheckpointKind
	// Revision is the one to which tasks go over at it, if they do.
	Revision uint64
}

// ManifestWritten answers WriteManifest.
type ManifestWritten struct {
	UID       string
	Attempt   uint64
	ID        uint64
	Digest    catalog.Digest
	NextTimer int64 // the earliest processing-time timer of the whole manifest
	Same      bool  // nothing was written: see WriteManifest
	Logged    bool  // the manifest is in the checkpoint log
}

// ManifestFailed answers WriteManifest, too.
type ManifestFailed struct {
	UID     string
	Attempt uint64
	ID      uint64
	Reason  string
}

// Prepared answers Prepare: first that a worker has heard it, then that it is done.
type Prepared struct {
	Worker   uint64
	UID      string
	Revision uint64
	Done     bool
	Ready    bool   // and the tasks that run can go over to it
	Reason   string // why they cannot
}

// OutputPublished: the output that a checkpoint prepared is visible, as far as it
// was dealt to that worker. Every worker of the attempt says it, at once if it has no such output.
type OutputPublished struct {
	Worker  uint64
	UID     string
	Attempt uint64
	ID      uint64
}

// Proposed answers Propose. State is the view after the answer.
type Proposed struct {
	Token  uint64
	Result catalog.Result
	Err    error
	State  *catalog.State
}

// Called answers Listen, and comes again whenever there is news: something is there to
// be read behind the checkpoint that the job of this attempt went to sleep with, or may
// be. Without news the job can sleep.
type Called struct {
	UID     string
	Attempt uint64
	News    bool
	// Blind: nobody can tell yet. One that sleeps already sleeps on; another reads itself, and stays awake for a while.
	Blind bool
	// Deferrable is set for input that can wait for the freshness deadline of the pipeline.
	Deferrable bool
}

// ViewsChanged reports that a job is about to receive a commit of the views that it reads.
type ViewsChanged struct{ UID string }

// CheckpointRequested asks for a checkpoint now, also when nothing moved.
type CheckpointRequested struct{ UID string }

// InterruptRequested ends the running attempt without a final checkpoint. The job then does what the catalog asks for.
type InterruptRequested struct{ UID string }

// SavepointRequested asks for a savepoint; SavepointDone answers with the same token.
type SavepointRequested struct {
	UID       string
	Label     string
	Scheduled bool
	Token     uint64
}

// SavepointWritten answers WriteSavepoint. Reason says why it was not; empty: it was.
type SavepointWritten struct {
	UID    string
	Token  uint64
	Digest catalog.Digest
	Reason string
}

func (BecameLeader) event()        {}
func (LostLeadership) event()      {}
func (CatalogChanged) event()      {}
func (Tick) event()                {}
func (WorkerConnected) event()     {}
func (WorkerSeen) event()          {}
func (WorkerClosed) event()        {}
func (TasksReady) event()          {}
func (SourcesEnded) event()        {}
func (TaskFailed) event()          {}
func (Ack) event()                 {}
func (CheckpointNeeded) event()    {}
func (Decline) event()             {}
func (Holding) event()             {}
func (CheckpointHeld) event()      {}
func (ManifestWritten) event()     {}
func (ManifestFailed) event()      {}
func (Prepared) event()            {}
func (OutputPublished) event()     {}
func (Proposed) event()            {}
func (Called) event()              {}
func (CheckpointRequested) event() {}
func (ViewsChanged) event()        {}
func (InterruptRequested) event()  {}
func (SavepointRequested) event()  {}
func (SavepointWritten) event()    {}
