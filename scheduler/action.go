package scheduler

import "github.com/weirstream/weir/raftmeta/catalog"

// Action is what a Core wants done.
type Action interface{ action() }

// Propose proposes a command to the catalog; its answer comes back as Proposed with the same token.
type Propose struct {
	Token   uint64
	Command catalog.Command
}

// CheckpointKind says what a checkpoint is for; the barrier carries it.
type CheckpointKind string

// The kinds. After the barrier of a stop the sources read no further; a drain comes
// when all sources have ended. Either may be triggered again, by a new leader or after a
// failure: tasks that stand still then answer with what they have.
const (
	Periodic       CheckpointKind = "periodic"
	ForSavepoint   CheckpointKind = "savepoint"
	FinalStop      CheckpointKind = "stop"
	FinalDrain     CheckpointKind = "drain"
	InitialOfState CheckpointKind = "initial" // the first of a job: fixes where its sources began
	ForSwap        CheckpointKind = "swap"    // tasks go over to other code behind its barrier
)

// Trigger tells workers to begin a checkpoint.
type Trigger struct {
	UID     string
	Attempt uint64
	ID      uint64
	Kind    CheckpointKind
	Workers []uint64
}

// Prepare tells workers that get tasks of a revision soon to do ahead what of their start takes long.
type Prepare struct {
	UID      string
	Revision uint64
	Graph    catalog.Digest
	// Attempt is the one whose tasks are to go over to the revision without a stop; 0: the next one begins with it.
	Attempt uint64
	Trial   bool // the revision before it ran well, and it has shown nothing yet
	Workers []uint64
	// Slots are those of the next attempt, as far as it can be told, and From is the newest checkpoint: the state of
	// its tasks can be loaded ahead. Whoever has done that may be asked again, with a newer one.
	Slots catalog.Slots
	From  catalog.Checkpoint
}

// WriteManifest stores the manifest of a checkpoint that all workers acknowledged.
type WriteManifest struct {
	UID      string
	Attempt  uint64
	ID       uint64
	Kind     CheckpointKind
	Revision uint64
	Previous catalog.Digest // the manifest before, of which unchanged parts are taken over
	Parts    []WorkerPart   // by worker
	Same     bool           // it adds nothing to the one before, and need not be written
	// Frequent means that the job takes on-demand checkpoints, so this one should be stored in the checkpoint log.
	Frequent bool
}

// WriteSavepoint stores a manifest for a savepoint: the checkpoint's, without the
// transactions, which are visible all.
type WriteSavepoint struct {
	UID        string
	Token      uint64
	Checkpoint catalog.Checkpoint
}

// SavepointDone answers SavepointRequested: with the savepoint's id, or why there is none.
type SavepointDone struct {
	UID   string
	Token uint64
	ID    string
	Err   error
}

// Listen asks for Called when something comes that a job, which has ended with this
// checkpoint, would read: first it is listened, then looked whether it is there already.
// Without a checkpoint the job has never run, and would read all that is there.
// It holds until Hush, or the end of the leadership.
type Listen struct {
	UID        string
	Attempt    uint64
	Graph      catalog.Digest
	Checkpoint catalog.Checkpoint
}

// Hush ends Listen.
type Hush struct{ UID string }

// WorkerPart is a worker's part of a checkpoint.
type WorkerPart struct {
	Worker uint64
	Part   Part
}

// Abort tells workers that a checkpoint will never be committed: its files and prepared output may go.
// The attempt ends with it.
type Abort struct {
	UID     string
	Attempt uint64
	ID      uint64
	Reason  string
	Workers []uint64
}

// Level says how loud a Notify is.
type Level string

// The levels.
const (
	Info    Level = "info"
	Warning Level = "warning"
	Problem Level = "problem"
)

// Notify is a line for the pipeline's history.
type Notify struct {
	UID      string
	Level    Level
	Text     string
	Evidence catalog.Digest
}

func (Propose) action()        {}
func (Trigger) action()        {}
func (Prepare) action()        {}
func (WriteManifest) action()  {}
func (Abort) action()          {}
func (WriteSavepoint) action() {}
func (SavepointDone) action()  {}
func (Listen) action()         {}
func (Hush) action()           {}
func (Notify) action()         {}
