package functions

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"
)

// The states of a workflow. A run stores all except WorkflowPaused, which belongs to its handler.
const (
	WorkflowScheduled  = "scheduled"
	WorkflowRunning    = "running"
	WorkflowPaused     = "paused"
	WorkflowCompleted  = "completed"
	WorkflowFailed     = "failed"
	WorkflowCanceled   = "canceled"
	WorkflowTerminated = "terminated"
)

// MaxResultBytes leaves room for the Run that precedes a result in a reply.
const MaxResultBytes = MaxValueBytes - 16<<10

// Run is a workflow that was started by its ID. Times are in microseconds. With a cron schedule, the outcome is that of the
// last handler. The order of the fields is stored: add fields only at the end.
type Run struct {
	State    string `json:"state"`
	Key      string `json:"key,omitempty"` // identifies the request that started it
	Typename string `json:"typename"`
	Created  int64  `json:"created"`
	Due      int64  `json:"due,omitempty"` // of the next start, or of the deletion once it has ended
	Cron     string `json:"cron,omitempty"`
	TimeZone string `json:"time_zone,omitempty"`
	Starts   int    `json:"starts,omitempty"`

	Finished       int64  `json:"finished,omitempty"`
	Error          string `json:"error,omitempty"`
	ResultTypename string `json:"result_typename,omitempty"`
	Replied        bool   `json:"replied,omitempty"`
}

// Ended reports whether the run's state is final.
func (r *Run) Ended() bool { return r.State != WorkflowScheduled && r.State != WorkflowRunning }

// RunTypename is the type name of a reply whose value is a Run, followed by its result.
const RunTypename = Namespace + "/run"

// RunEnd returns the call to which an address replies when its run ends. Any gateway can wait for it.
func RunEnd(pipelineUID string, a Address) CallID {
	sum := sha256.Sum256([]byte("run " + pipelineUID + "/" + a.String()))
	return CallID{Way: Committed, Gateway: "0", Call: hex.EncodeToString(sum[:16])}
}

// RunCommand is the control message that starts a run or sends a signal. The message's value follows it.
type RunCommand struct {
	Signal   bool   `json:"signal,omitempty"`
	Key      string `json:"key,omitempty"`
	Typename string `json:"typename"`
	Null     bool   `json:"null,omitempty"`
	At       int64  `json:"at,omitempty"`
	Cron     string `json:"cron,omitempty"`
	TimeZone string `json:"time_zone,omitempty"`
	Reuse    bool   `json:"reuse,omitempty"` // replaces a run that has ended
	// Schedule sets the schedule of a project, or removes it if Cron is empty. The key starts with ScheduleKeyPrefix.
	Schedule bool `json:"schedule,omitempty"`
}

// ScheduleKeyPrefix starts the key of a run that belongs to the schedule of a project. No other key has it.
const ScheduleKeyPrefix = "schedule:"

// OfProject reports whether the run belongs to the schedule of a project.
func (r *Run) OfProject() bool { return strings.HasPrefix(r.Key, ScheduleKeyPrefix) }

// EncodeWithValue returns a line of JSON, followed by a value.
func EncodeWithValue[T Run | RunCommand](head *T, value []byte) []byte {
	line, _ := json.Marshal(head) //nolint:errchkjson // both types are plain data
	return append(append(line, '\n'), value...)
}

// DecodeWithValue is the inverse of EncodeWithValue. The value aliases encoded.
func DecodeWithValue[T Run | RunCommand](encoded []byte) (head *T, value []byte, _ error) {
	line, value, ok := bytes.Cut(encoded, []byte{'\n'})
	if !ok {
		return nil, nil, errors.New("expected a line of JSON, followed by a value")
	}
	head = new(T)
	return head, value, json.Unmarshal(line, head)
}
