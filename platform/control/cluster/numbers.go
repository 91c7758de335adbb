package cluster

import (
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// FinalNumbersRetention is how long a worker keeps reporting the metrics of a finished job.
const FinalNumbersRetention = 30 * time.Second

// JobNumbers are the meters of an attempt's tasks on one worker.
type JobNumbers struct {
	UID     string
	Attempt uint64
	Tasks   []TaskNumbers
}

// TaskNumbers are those of one task.
type TaskNumbers struct {
	Stage, Index int
	Busy, Waited time.Duration // since the task began
	Operators    []OperatorNumbers
	Owes         uint64     // the checkpoint that waits for it; 0: none does
	Heavy        []HeavyKey // of the rows that it sends
	// JobMemory and JobMemoryLimit describe the job's memory account on the worker. They are set for its first task there.
	JobMemory, JobMemoryLimit int64
}

// HeavyKey is a key that a large share of the rows has which a task sends to a stage.
type HeavyKey struct {
	Stage int
	Key   []byte // canonical
	Share float64
}

// OperatorNumbers are those of one operator of a task. Counters begin with the attempt.
type OperatorNumbers struct {
	ID, Kind               string
	RecordsIn, RecordsOut  uint64
	BytesIn, BytesOut      uint64
	Late, DeadLetters      uint64
	Lag                    uint64 // records
	WatermarkMicros        int64
	StateKeys, StateBytes  int64
	Timers                 int64
	StateLeft              int64 // bytes of files that are still to be loaded
	StateDisk              int64
	GuestCalls, GuestTraps uint64
	GuestNanos             uint64
	GuestMemory            int64

	MessagesWaiting, RequestsInFlight, Quarantined int64 // of functions that live or ask elsewhere
	LoopBytes                                      int64 // on their way round a cycle
	Problem                                        string
	ProblemMicros, ProblemSince                    int64
	GuestHeldNanos, GuestProcessorNanos            uint64
	Splits                                         *Splits // nil: it is no source
	Codes                                          *Codes  // nil: all keys have the same

	Tables []*weirv1.TableStatus // immutable
}

// Codes are the two codes of a function, since its task has both.
type Codes struct{ Canary, Others Code }

// Code is what one of them has done.
type Code struct{ Records, DeadLetters, Nanos uint64 }

// Splits is how the splits of a source's task stand to each other.
type Splits struct {
	Reads int // that have not ended
	// Slow is the one that holds event time back, at SlowAt, while Ahead is that of another; empty: none does.
	Slow          string
	SlowAt, Ahead int64
	Drained       int64 // since when nothing waits in it, or in any; 0: something does
	// Behind is the one in which most waits.
	Behind    string
	BehindLag uint64
	// Idle reports that the source is idle, and that the watermark advances without it.
	Idle bool
	// Blocking reports that the source has no records and holds back the watermark of other sources.
	Blocking bool
}
