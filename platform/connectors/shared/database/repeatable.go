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

// published identifies a transaction.
type published struct {
	writer     connector.WriterID
	checkpoint uint64
}

// repeat writes the rows of a transaction, whether or not they were written before.
func (s *Sink) repeat(ctx context.Context, l Repeatable, t *connector.Transaction) error {
	if t.Doubt == connector.AssumePublished && s.settled == (published{t.Writer, t.Checkpoint}) {
		return nil // it was just written, except for the rejected rows
	}
	var refused []connector.RefusedRow
	err := s.to.open(ctx)
	if err == nil {
		err = checkPrevious(ctx, []*part{{sink: s, transactions: []connector.Transaction{*t}}})
	}
	if part := 0; err == nil {
		err = s.eachChunk(ctx, *t, func(b *batch.Batch, statements Statements) error {
			l.Number(t, part)
			part++
			err := statements.Write(ctx, b, Every(b))
			if some := (*connector.Refused)(nil); errors.As(err, &some) {
				refused, s.kept = append(refused, some.Rows...), append(s.kept, b.Retain())
			} else if err != nil {
				return err
			}
			connector.ReportProgress(ctx)
			return failpoint.Hit(failpoint.SinkChunkPublished)
		})
	}
	if err == nil { // after the rows, so that a mark implies them
		_, err = l.Mark(ctx, t.Writer.String(), t.Checkpoint)
	}
	if err == nil && t.Doubt != connector.AssumePublished {
		s.settled = published{t.Writer, t.Checkpoint}
		err = failpoint.Hit(failpoint.SinkAckLost)
	}
	switch {
	case err != nil:
		return s.wrap(*t, err)
	case len(refused) > 0 && t.Doubt != connector.AssumePublished:
		return &connector.Refused{Rows: refused}
	}
	return nil
}

// repeatAll writes the transactions of a part one after the other.
func (s *Sink) repeatAll(ctx context.Context, l Repeatable, p *part) error {
	for _, t := range p.transactions {
		loaded, err := t.Loaded(ctx)
		if err == nil {
			err = s.repeat(ctx, l, &loaded)
		}
		if refused, ok := errors.AsType[*connector.Refused](err); ok {
			err = p.reject(refused)
		}
		if s.forget(); err != nil {
			return err
		}
	}
	return nil
}
