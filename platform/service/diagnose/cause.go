package diagnose

import (
	"cmp"
	"time"
)

// Cause is one finding about a pipeline.
type Cause struct {
	Kind  Reason
	Text  string    // a few sentences that lead to the root cause
	Do    string    // the suggested action, or empty
	Since time.Time // zero if unknown
	// The location of the root cause, where applicable.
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
	CannotStore  Reason = "store"      // a checkpoint cannot be written or read
	SourceAway   Reason = "source"     // a source's external system is unavailable
	SinkAway     Reason = "sink"       // a sink's external system does not accept its output
	ServerAway   Reason = "server"     // the server of remote functions, function requests or lookups is unavailable
	Quarantined  Reason = "quarantine" // addresses whose calls fail
	UsedUp       Reason = "quota"      // the namespace has used its CPU quota
	Crowded      Reason = "processors" // the worker has too few CPUs
	OneKey       Reason = "key"        // most rows have the same key
	OnePartition Reason = "partition"  // most of the backlog is in one partition
	OneTask      Reason = "task"       // one task has more load than the others
	Busy         Reason = "busy"       // all tasks of a stage are saturated
	Checkpoints  Reason = "checkpoint" // checkpoints are slow for none of the other reasons
	EventTime    Reason = "event_time"
	DropsLate    Reason = "late_rows"   // rows arrived behind the watermark
	IdleSource   Reason = "idle_source" // the watermark advances without a source that has no records
	Refuses      Reason = "dead_letters"
	WasTakenBack Reason = "taken_back" // the newest revision failed immediately and was rolled back
	HasCanary    Reason = "canary"     // a canary is waiting to be promoted or rolled back
	Reads        Reason = "reading"    // the source limits throughput
	Idle         Reason = "idle"       // there is no input
	Well         Reason = "well"       // the pipeline keeps up with its input

	NearMemoryLimit Reason = "memory"
	StateOnDisk     Reason = "state_on_disk"
	SkippedInput    Reason = "skipped_input"
	IsIncomplete    Reason = "incomplete"

	WorkflowPaused   Reason = "workflow_paused"
	WorkflowDeadlock Reason = "workflow_deadlock"
	CallUnanswered   Reason = "call_unanswered"
)

// codes holds the current names of the reasons whose released name is unclear.
var codes = map[Reason]string{
	Restarts: "restarting", WaitsSlots: "waiting_for_slots", LogRefuses: "jetstream_rejecting", CannotStore: "checkpoint_storage",
	SourceAway: "source_unavailable", SinkAway: "sink_unavailable", ServerAway: "remote_unavailable", UsedUp: "cpu_quota",
	Crowded: "cpu_contention", OneKey: "hot_key", OnePartition: "partition_skew", OneTask: "data_skew", Checkpoints: "slow_checkpoint",
	EventTime: "watermark_stalled", WasTakenBack: "rolled_back", Reads: "slow_source", Well: "healthy",
}

// Code returns the documented name of a reason. The API also reports the released name.
func (r Reason) Code() string { return cmp.Or(codes[r], string(r)) }
