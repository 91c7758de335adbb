package database

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Repeatable is a Link to a system without transactions, where writes are idempotent because each row carries its
// transaction's number. Its Statements report rejected rows with *connector.Refused and write the others.
type Repeatable interface {
	Link
	// Number sets the transaction and chunk of the rows that are written next.
	Number(t *connector.Transaction, part int)
}

// NoTransactions implements the transaction methods of Link as no-ops. Embed it in a Repeatable.
type NoTransactions struct{}

// MakeMarks does nothing.
func (NoTransactions) MakeMarks(context.Context) error { return nil }

// Mark records nothing and reports every checkpoint as new.
func (NoTransactions) Mark(context.Context, string, uint64) (newer bool, err error) { return true, nil }

// Begin does nothing.
func (NoTransactions) Begin(context.Context) error { return nil }

// Run does nothing.
func (NoTransactions) Run(context.Context, string) error { return nil }

// Refusal returns nil, because the Statements report rejected rows themselves.
func (NoTransactions) Refusal(error) error { return nil }

// published names a transaction.
type published struct {
	writer     connector.WriterID
	checkpoint uint64
}

// repeat writes the rows of a transaction, whether or not they were written before.
func (s *Sink) repeat(ctx context.Context, l Repeatable, t *connector.Transaction, statements Statements, all []*batch.Batch) ([]connector.RefusedRow, error) {
	if t.Doubt == connector.AssumePublished && s.settled == (published{t.Writer, t.Checkpoint}) {
		return nil, nil // it was written just now, but for what was refused
	}
	var refused []connector.RefusedRow
	for part, b := range all {
		l.Number(t, part)
		err := statements.Write(ctx, b, Every(b))
		if some := (*connector.Refused)(nil); errors.As(err, &some) {
			refused, err = append(refused, some.Rows...), nil
		}
		if err == nil {
			err = failpoint.Hit(failpoint.SinkChunkPublished)
		}
		if err != nil {
			return nil, err
		}
	}
	if t.Doubt == connector.AssumePublished {
		return nil, nil
	}
	s.settled = published{t.Writer, t.Checkpoint}
	return refused, failpoint.Hit(failpoint.SinkAckLost)
}
