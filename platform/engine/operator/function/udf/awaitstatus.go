package udf

import (
	"encoding/json"
	"time"
)

// queueStatus describes the stored queue of one key to users.
type queueStatus struct {
	Awaiting []string  `json:"awaiting,omitempty"` // the requests of the suspended handler that have no response
	Started  time.Time `json:"started,omitzero"`
	Queued   int       `json:"queued"` // rows and timers whose handlers have not started
	Module   string    `json:"module,omitempty"`
}

// DescribeQueue returns a JSON summary of a state value that holds a suspended handler and the rows queued after it. It
// returns false for other states, and for a part of a queue that is split over several values.
func DescribeQueue(stateName string, value []byte) (string, bool) {
	var stored storedQueue
	if stateName != queueState || json.Unmarshal(value, &stored) != nil || stored.Queue == nil {
		return "", false
	}
	q := stored.Queue
	status := queueStatus{Queued: len(q.Rows) + len(q.Timers)}
	if q.Running != nil && q.Running.Journal != nil {
		j := q.Running.Journal
		status.Started, status.Module = time.UnixMicro(j.Clock).UTC(), j.Module
		for _, s := range j.Steps {
			if s != nil && s.Response == nil {
				status.Awaiting = append(status.Awaiting, s.Summary)
			}
		}
	}
	text, err := json.Marshal(status)
	return string(text), err == nil
}
