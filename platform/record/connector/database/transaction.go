package database

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/rowbuffer"
)

// ErrTransactionConflict reports a conflict with a concurrent transaction. Nothing was written, and an immediate
// retry can succeed.
var ErrTransactionConflict = errors.New("the transaction conflicts with a concurrent transaction")

const (
	commit   = "COMMIT"
	rollback = "ROLLBACK"

	maxAttempts = 5 // of a transaction that fails with ErrTransactionConflict
	// maxRetainedBytes bounds the spilled output whose rows wait for a retry. Beyond it, those that still conflict are
	// rejected before the rest of the transaction has been written.
	maxRetainedBytes = 128 << 20
)

// strategy is a way to write a transaction. Each is slower than the one before, and is tried if that one was rejected.
type strategy int

const (
	onePass     strategy = iota // assumes that no row is rejected, which saves the savepoints
	twoPasses                   // see writeDetached
	isolateRows                 // see part.isolating
)

// commit writes the parts in one transaction on the sink's connection. Each writer's checkpoint number is visible if and
// only if its rows are, which makes commit idempotent.
func (s *Sink) commit(ctx context.Context, parts []*part) error {
	how := onePass
	for attempt := 1; ; attempt++ {
		err := s.transact(ctx, parts, how)
		switch {
		case errors.Is(err, ErrTransactionConflict) && attempt < maxAttempts:
		case err == nil || how == isolateRows || s.to.Refusal(err) == nil:
			return err
		case how == onePass && violatesForeignKey(connector.RefusedRow{Why: s.to.Refusal(err)}) && slices.ContainsFunc(throughLastCycle(order(parts)), (*part).large):
			how = twoPasses
		default:
			how = isolateRows
		}
	}
}

func (s *Sink) transact(ctx context.Context, parts []*part, how strategy) error {
	if err := s.to.open(ctx); err != nil {
		return err
	}
	if err := s.to.Begin(ctx); err != nil {
		return err
	}
	for _, p := range parts {
		p.reset()
		p.to, p.isolating, p.hasDeletes = &p.sink.to, how == isolateRows, false
	}
	written, err := writeParts(ctx, parts, how)
	if err != nil || !written {
		if s.to.Run(ctx, rollback) != nil {
			s.to.Close()
		}
		return err
	}
	if err := s.to.Run(ctx, commit); err != nil {
		return err
	}
	return failpoint.Hit(failpoint.SinkAckLost)
}

// writeParts writes the transactions that have not been published, and reports whether there were any.
func writeParts(ctx context.Context, all []*part, how strategy) (written bool, err error) {
	parts := order(all)
	for _, p := range parts {
		if err := p.mark(ctx); err != nil {
			return false, err
		}
		written = written || len(p.unpublished) > 0
	}
	if !written {
		return false, nil
	}
	if err := deleteEarly(ctx, withUnstableKeys(parts)); err != nil {
		return false, err
	}
	if how == twoPasses {
		if err := writeDetached(ctx, throughLastCycle(parts)); err != nil {
			return false, err
		}
	}
	for _, p := range parts {
		for _, t := range p.unpublished {
			if err := p.writeTransaction(ctx, t); err != nil {
				return false, p.wrap(t, err)
			}
		}
	}
	if err := checkForeignKeys(ctx, all); err != nil {
		return false, err
	}
	if err := finish(ctx, parts); err != nil {
		return false, err
	}
	return true, failpoint.Hit(failpoint.SinkChunkPublished)
}

// mark records the checkpoints of the part's transactions, and collects the unpublished transactions.
func (p *part) mark(ctx context.Context) error {
	p.unpublished = nil
	for _, t := range p.transactions {
		newer, err := p.to.Mark(ctx, t.Writer.String(), t.Checkpoint)
		if err != nil {
			return p.wrap(t, err)
		}
		if newer {
			p.unpublished = append(p.unpublished, t)
		}
	}
	return nil
}

// eachUnpublished decodes the part's unpublished transactions.
func (p *part) eachUnpublished(ctx context.Context, visit func(*batch.Batch, Statements) error) error {
	for _, t := range p.unpublished {
		loaded, err := t.Loaded(ctx)
		if err == nil {
			err = p.sink.eachChunk(ctx, loaded, visit)
		}
		if err != nil {
			return p.wrap(t, err)
		}
	}
	return nil
}

func (p *part) wrap(t connector.Transaction, err error) error {
	return fmt.Errorf("%s: cannot publish transaction %d of %s: %w", p.sink.cfg.Table, t.Checkpoint, t.Writer, err)
}

func (p *part) writeTransaction(ctx context.Context, t connector.Transaction) error {
	spilled := t.Spilled != nil
	t, err := t.Loaded(ctx)
	if err != nil {
		return err
	}
	err = p.sink.eachChunk(ctx, t, func(b *batch.Batch, s Statements) error {
		p.statements = s
		return p.write(ctx, b, p.defersDeletes && !spilled)
	})
	if err != nil || !spilled || p.retainedBytes <= maxRetainedBytes {
		return err
	}
	defer p.reset()
	return finish(ctx, []*part{p})
}

// finish retries the waiting rows, and passes on those that the database still rejects.
func finish(ctx context.Context, parts []*part) error {
	if err := resolveConflicts(ctx, parts); err != nil {
		return err
	}
	for _, p := range parts {
		if rows := p.rejected(); len(rows) > 0 {
			if err := p.reject(&connector.Refused{Rows: rows}); err != nil {
				return err
			}
		}
	}
	return nil
}

// eachChunk decodes a transaction. The batch is valid only during the call, unless it is retained.
func (s *Sink) eachChunk(ctx context.Context, t connector.Transaction, visit func(*batch.Batch, Statements) error) error {
	statements := s.to.own
	for _, chunk := range t.Chunks {
		b, err := rowbuffer.DecodeChanges(chunk)
		if err != nil {
			return fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
		}
		if statements == s.to.own && !b.Schema.Equal(s.cfg.Schema) { // written by a revision with other columns
			statements, err = s.to.Plan(ctx, b.Schema)
			if fault := (*Fault)(nil); err != nil && (!errors.As(err, &fault) || fault.Permanent) {
				err = fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
			}
		}
		if err == nil {
			err = visit(b, statements)
		}
		if b.Release(); err != nil {
			return err
		}
	}
	return nil
}
