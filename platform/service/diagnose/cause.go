package diagnose

import "time"

// Cause is one finding about a pipeline.
type Cause struct {
	Kind  Reason
	Text  string    // a few sentences, to the end of the chain
	Do    string    // empty: nothing is to be done
	Since time.Time // zero: not known
	// Where the chain ends, as far as it does at such a place.
	Operator  string
	Task      int // only with an operator
	Partition string
	Key       string
}

// Reason is the machine-readable identifier of a cause.
type Reason string

// The reasons.
const (
	IsStopped    Reason = "stopped"
	HasFailed    Reason = "failed"
	IsFinished   Reason = "finished"
	Restarts     Reason = "restarts"
	WaitsSlots   Reason = "slots"
	Starts       Reason = "starting"
	Sleeps       Reason = "asleep"
	LogRefuses   Reason = "log"
	CannotStore  Reason = "store"      // a checkpoint cannot be written
	SourceAway   Reason = "source"     // what a source reads from does not answer
	SinkAway     Reason = "sink"       // what a sink writes to does not take it
	ServerAway   Reason = "server"     // functions at a server, requests of functions, or lookups
	Quarantined  Reason = "quarantine" // addresses whose calls fail
	UsedUp       Reason = "quota"      // the namespace has used its part of the processors
	Crowded      Reason = "processors" // there are too few for all that wants one
	OneKey       Reason = "key"        // most rows have one key
	OnePartition Reason = "partition"  // most waits in one partition
	OneTask      Reason = "task"       // one task has more to do than the others
	Busy         Reason = "busy"       // all tasks of a stage have all they can do
	Checkpoints  Reason = "checkpoint" // it takes long, and none of the others is why
	EventTime    Reason = "event_time"
	DropsLate    Reason = "late_rows"   // rows arrived behind the watermark
	IdleSource   Reason = "idle_source" // the watermark advances without a source that has no records
	Refuses      Reason = "dead_letters"
	WasTakenBack Reason = "taken_back" // the newest revision failed at once, and the one before runs again
	HasCanary    Reason = "canary"     // some of the keys have new code, and somebody has to decide
	Reads        Reason = "reading"    // what is read comes no faster
	Idle         Reason = "idle"       // nothing is there to be done
	Well         Reason = "well"       // it keeps up

	NearMemoryLimit Reason = "memory"
	StateOnDisk     Reason = "state_on_disk"
)
