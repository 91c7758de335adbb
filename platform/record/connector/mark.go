package connector

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// Mark describes the evidence that a published transaction leaves in its destination, such as a row that contains the
// writer's last checkpoint ID. The sink operator keeps the newest marks in its checkpoints. A destination that is
// behind one of them has lost committed output. See ADR 112.
type Mark struct {
	Writer WriterID
	// Part identifies a part of the destination that has marks of its own, such as a partition. A mark replaces the
	// earlier one of the same writer and part.
	Part int
	// Checkpoint is that of the transaction.
	Checkpoint uint64
	// Time is when the transaction was prepared, to the second. It tells whether the mark may have expired.
	Time time.Time
	// Detail is the connector's own. Every checkpoint contains it, so it must be small.
	Detail json.RawMessage
}

// NewMark returns the transaction's mark for a destination that has one part.
func (t *Transaction) NewMark() Mark {
	return Mark{Writer: t.Writer, Checkpoint: t.Checkpoint, Time: time.Now()}
}

// RollbackDetector tells whether the destination of a sink has lost published output, for example in a failover.
//
// The sink's writers set Transaction.Marks. Its Publish returns *OutputLost if the destination is behind Transaction.Previous,
// before it overwrites the evidence. A destination that is ahead of a mark, or whose retention may have removed the
// mark, has lost nothing.
//
// The methods are never called concurrently with each other, with Publish, or with the PublishGroup of the sink's commit
// group. In a commit group, a call of PublishGroup precedes them, which may have no transactions. They make one attempt.
type RollbackDetector interface {
	// CheckMarks returns *OutputLost if the destination is behind one of the marks, which can be of any writers.
	CheckMarks(ctx context.Context, marks []Mark) error
	// ReadMarks returns the marks that the destination contains for a writer.
	ReadMarks(ctx context.Context, w WriterID) ([]Mark, error)
}

// OutputLost reports that a destination no longer contains output that was published to it. It wraps ErrPermanent.
type OutputLost struct {
	Destination string // for people, such as "table orders"
	Mark        Mark   // that the destination is behind
	Found       uint64 // the checkpoint of the destination's mark; 0 if it has none
	Replaced    bool   // the destination was emptied, or dropped and created again, instead of rolled back
	// Irreparable is the reason why a resync cannot repair a mirror's destination, with the remedy. It is empty otherwise.
	Irreparable string
}

// Lost returns the error for a destination whose mark is of the checkpoint found, or that has none if found is 0.
func (m Mark) Lost(destination string, found uint64) *OutputLost {
	return &OutputLost{Destination: destination, Mark: m, Found: found}
}

func (e *OutputLost) Error() string {
	if e.Replaced {
		return fmt.Sprintf("data_lost in %s: the table was emptied or replaced; to write all rows again, resume with --accept-data-loss and apply the unchanged file with --backfill", e.Destination)
	}
	if e.Irreparable != "" {
		return fmt.Sprintf("data_lost in %s: the destination was rolled back, and %s", e.Destination, e.Irreparable)
	}
	var missing string
	switch last := e.Mark.Checkpoint; {
	case e.Found == 0:
		missing = fmt.Sprintf("checkpoints up to %d; if it is a new database, apply the file with --backfill", last)
	case e.Found+1 >= last:
		missing = fmt.Sprintf("checkpoint %d", last)
	default:
		missing = fmt.Sprintf("checkpoints %d to %d", e.Found+1, last)
	}
	return fmt.Sprintf("data_lost in %s: the destination was rolled back and lacks published output of %s", e.Destination, missing)
}

// Is reports that the error is permanent.
func (*OutputLost) Is(target error) bool { return target == ErrPermanent }
