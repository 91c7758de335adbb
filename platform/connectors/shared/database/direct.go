package database

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// directWriter writes rows as they arrive, with at-least-once delivery. It has its own connection.
type directWriter struct {
	*writer
	to   target
	life context.Context // ends with the task; Write has no context parameter
	sent uint64
}

// Hooks implements connector.HookProvider.
func (w *directWriter) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Push: w.Push, Sent: w.Sent}
}

// Sent returns the total size of the rows that were written.
func (w *directWriter) Sent() uint64 { return w.sent }

// Write buffers rows and flushes when the buffer is full.
func (w *directWriter) Write(b *batch.Batch) error {
	return w.buffer(b, func() error { return w.Flush(w.life) })
}

// Push writes the buffered rows without waiting for more.
func (w *directWriter) Push(ctx context.Context) error { return w.Flush(ctx) }

// Prepare returns an empty transaction.
func (w *directWriter) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	return connector.Transaction{Writer: w.id, Checkpoint: checkpoint}, w.Flush(ctx)
}

// Flush writes the buffered rows in one transaction, except those that the database rejects.
func (w *directWriter) Flush(ctx context.Context) error {
	if w.rows.Len() == 0 {
		return nil
	}
	size := w.rows.Rows.Size()
	b, err := w.take()
	if b == nil {
		return err
	}
	tooLong := (*connector.Refused)(nil)
	errors.As(err, &tooLong)
	var refused []connector.RefusedRow
	if b.Len() > 0 {
		err = outage.Retry(ctx, w.sink.cfg.Log, "write to "+w.sink.cfg.Table, func() error {
			refused = refused[:0]
			err := w.write(ctx, b, &refused)
			if err != nil {
				w.to.Close()
			}
			return err
		})
		if err != nil {
			b.Release()
			return fmt.Errorf("cannot write to %s: %w", w.sink.cfg.Table, err)
		}
		w.sink.noteWidening(w.to.Link)
	}
	if w.sent += uint64(size); tooLong != nil {
		refused = append(refused, tooLong.Rows...)
	}
	if len(refused) == 0 {
		b.Release()
		return nil
	}
	if w.kept != nil { // b is a view of it, or the whole batch
		w.kept.Release()
	}
	w.kept = b
	return &connector.Refused{Rows: refused}
}

func (w *directWriter) write(ctx context.Context, b *batch.Batch, refused *[]connector.RefusedRow) error {
	if err := w.to.open(ctx); err != nil {
		return err
	}
	rows := Every(b)
	p := &part{sink: w.sink, to: &w.to, statements: w.to.own}
	defer p.reset()
	err := p.writeAtomically(ctx, b, rows)
	if some := (*connector.Refused)(nil); errors.As(err, &some) {
		*refused = append(*refused, some.Rows...)
		return nil
	}
	if err == nil || w.to.Refusal(err) == nil {
		return err
	}
	if err := w.to.Begin(ctx); err != nil {
		return err
	}
	p.isolating = true
	var rejected []connector.RefusedRow
	if err := p.inSteps(deletesFirst(b, rows), func(some []int32) error { return p.attempt(ctx, b, some, &rejected) }); err != nil {
		return err
	}
	for _, row := range rejected {
		p.classify(row)
	}
	if err := resolveConflicts(ctx, []*part{p}); err != nil {
		return err
	}
	*refused = p.rejected()
	return w.to.Run(ctx, commit)
}

// writeAtomically writes rows outside a transaction. It opens one only if the rows require several statements.
func (p *part) writeAtomically(ctx context.Context, b *batch.Batch, rows []int32) error {
	if _, repeatable := p.to.Link.(Repeatable); repeatable || len(rows) <= p.to.size.limit() {
		return p.execute(ctx, b, rows)
	}
	if err := p.to.Begin(ctx); err != nil {
		return err
	}
	var refused []connector.RefusedRow
	if err := p.inSteps(deletesFirst(b, rows), func(some []int32) error {
		err := p.execute(ctx, b, some)
		if r, ok := errors.AsType[*connector.Refused](err); ok { // the step's other rows are written
			refused = append(refused, r.Rows...)
			return nil
		}
		return err
	}); err != nil {
		if failed := p.to.Run(ctx, rollback); failed != nil && p.to.Refusal(err) != nil {
			return failed
		}
		return err
	}
	if err := p.to.Run(ctx, commit); err != nil || len(refused) == 0 {
		return err
	}
	return &connector.Refused{Rows: refused}
}

// deletesFirst orders rows as Statements.Write applies them.
func deletesFirst(b *batch.Batch, rows []int32) []int32 {
	upserted, deleted := SplitDeletes(b, rows, nil, nil)
	return append(deleted, upserted...)
}

// Close discards the buffered rows. They are written again after recovery.
func (w *directWriter) Close() error {
	w.to.Close()
	return w.writer.Close()
}
