package deadletter

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

var lastTime atomic.Int64

// Now returns the wall clock in microseconds. It increases with each call, so a time identifies a dead letter of a task.
func Now() int64 {
	for {
		last := lastTime.Load()
		if now := max(time.Now().UnixMicro(), last+1); lastTime.CompareAndSwap(last, now) {
			return now
		}
	}
}

// Letter is a dead letter on its way back to the operator that rejected it. See ADR 154.
type Letter struct {
	Record
	Time int64    // of the rejection
	Skip []string // see batch.Restriction
	// Keyed is set if a later change can supersede the record.
	Keyed bool
}

// Replayer is an operator that needs more than Process to receive a dead letter again.
type Replayer interface {
	// Replay returns ErrSuperseded or an UndeliverableError if it has not processed the record. Other errors fail the task.
	Replay(*Letter) error
}

// ErrSuperseded reports that a later change of its key has replaced a rejected record.
var ErrSuperseded = errors.New("a later change of its key has superseded the record")

// UndeliverableError is a reason why a record cannot reach exactly the queries that rejected it.
type UndeliverableError string

func (e UndeliverableError) Error() string { return string(e) }

// Decode returns the row that Writer.Row has stored. The caller owns the batch.
func (l *Letter) Decode(columns *schema.Schema) (*batch.Batch, error) {
	rows := batch.NewBuilder(columns)
	d, err := json.NewDecoder(columns, format.Options{})
	if err == nil {
		err = d.Decode(rows, &format.Record{Value: l.Value})
	}
	if err != nil {
		return nil, UndeliverableError("the row does not match the operator's columns: " + err.Error())
	}
	if l.Topic == "" {
		rows.EndRow(l.TimeMicros)
	} else {
		rows.EndRead(l.TimeMicros, l.Sequence, l.Row)
	}
	return rows.Finish(l.Topic, l.Partition), nil
}
