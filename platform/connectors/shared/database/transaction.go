package database

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// ErrTransactionConflict reports a conflict with a concurrent transaction. Nothing was written, and an immediate
// retry can succeed.
var ErrTransactionConflict = errors.New("the transaction conflicts with a concurrent transaction")

const (
	commit   = "COMMIT"
	rollback = "ROLLBACK"

	maxAttempts = 5 // of a transaction that fails with ErrTransactionConflict
)

// strategy is a way to write a transaction. The zero value assumes that no row is rejected, which saves the savepoints. Each
// field makes the transaction slower, and is set after a rejection that it may avoid.
type strategy struct {
	earlyDeletes bool // see deleteEarly
	twoPasses    bool // see writeDetached
	isolateRows  bool // see part.isolating
}

// after returns the strategy to try after the database has rejected a row.
func (s strategy) after(rejected connector.RefusedRow, ordered []*part) strategy {
	switch {
	case !s.earlyDeletes && violatesUniqueness(rejected) && slices.ContainsFunc(ordered, func(p *part) bool { return p.defersDeletes && p.unpublished.hasDeletes() }):
		s.earlyDeletes = true // deleted rows may hold the values
	case !s.twoPasses && violatesForeignKey(rejected) && slices.ContainsFunc(throughLastCycle(ordered), (*part).large):
		s.twoPasses = true
	default:
		s.twoPasses, s.isolateRows = false, true
	}
	return s
}

// LateRejecter is a Link that finds rejected rows only while it commits, and cannot roll back. COMMIT then returns
// *connector.Refused without recording the checkpoint, so the rows are reported again after a crash. Its writes are idempotent.
type LateRejecter interface {
	// IgnoreRejections calls a function whose transaction records its checkpoint although rows are rejected.
	IgnoreRejections(transact func() error) error
}

// partWriter writes parts in the open transaction, and reports whether there is anything to commit.
type partWriter func(context.Context, []*part, strategy) (written bool, err error)

// commit writes the parts in one transaction on the sink's connection. Each writer's checkpoint number is visible if and
// only if its rows are, which makes commit idempotent.
func (s *Sink) commit(ctx context.Context, parts []*part, write partWriter) error {
	var how strategy
	for attempt := 1; ; attempt++ {
		err := s.transact(ctx, parts, how, write)
		switch {
		case errors.Is(err, ErrTransactionConflict) && attempt < maxAttempts:
		case err == nil || how.isolateRows || s.to.rejection(err) == nil:
			return err
		default:
			how = how.after(connector.RefusedRow{Why: s.to.rejection(err)}, order(parts))
		}
	}
}

func (s *Sink) transact(ctx context.Context, parts []*part, how strategy, write partWriter) error {
	if err := s.to.open(ctx); err != nil {
		return err
	}
	if how.isolateRows {
		if err := createPendingTables(ctx, parts); err != nil {
			return err
		}
	}
	if err := s.to.Begin(ctx); err != nil {
		return err
	}
	for _, p := range parts {
		p.reset()
		p.to, p.isolating, p.gaveUp = &p.sink.to, how.isolateRows, false
	}
	written, err := write(ctx, parts, how)
	if err == nil && written {
		err = recordContents(ctx, parts)
	}
	if err != nil || !written {
		if s.to.Run(ctx, rollback) != nil {
			s.to.Close()
		}
		return s.unlessReplica(ctx, err)
	}
	if err := s.to.Run(ctx, commit); err != nil {
		late, ok := s.to.Link.(LateRejecter)
		refused, rejected := errors.AsType[*connector.Refused](err)
		if !ok || !rejected {
			return err
		}
		if err := parts[0].reject(refused); err != nil {
			return err
		}
		return late.IgnoreRejections(func() error { return s.transact(ctx, parts, how, write) })
	}
	for _, p := range parts {
		if len(p.unpublished.transactions) > 0 {
			p.sink.noteWidening(p.to.Link)
		}
	}
	return failpoint.Hit(failpoint.SinkAckLost)
}

// writeParts writes the transactions that have not been published, and reports whether there were any.
func writeParts(ctx context.Context, all []*part, how strategy) (written bool, err error) {
	if err := checkPrevious(ctx, all); err != nil {
		return false, err
	}
	parts := order(all)
	for _, p := range parts {
		if err := p.mark(ctx); err != nil {
			return false, err
		}
		if err := p.probeTable(ctx); err != nil {
			return false, err
		}
		if err := p.confirmLoss(ctx); err != nil {
			return false, err
		}
		written = written || len(p.unpublished.transactions) > 0
	}
	if err := supersedePending(ctx, all); err != nil || !written {
		return false, err
	}
	if err := probeIdleTables(ctx, all); err != nil {
		return false, err
	}
	if err := writeChanges(ctx, parts, how); err != nil {
		return false, err
	}
	if err := checkForeignKeys(ctx, all); err != nil {
		return false, err
	}
	if err := finish(ctx, parts); err != nil {
		return false, err
	}
	return true, failpoint.Hit(failpoint.SinkChunkPublished)
}

// writeChanges writes the changes from parents to children, and then the deletes of referenced tables from children to parents.
func writeChanges(ctx context.Context, parts []*part, how strategy) error {
	early := parts
	if !how.earlyDeletes {
		early = withUnstableKeys(parts)
	}
	err := deleteEarly(ctx, early)
	if err == nil && how.twoPasses {
		err = writeDetached(ctx, throughLastCycle(parts))
	}
	for _, p := range parts {
		if err == nil && !p.defersDeletes {
			err = p.write(ctx, deletes)
		}
		if err == nil {
			err = p.write(ctx, upserts)
		}
	}
	guard := upsertsWait(parts)
	for _, p := range slices.Backward(parts) {
		if err == nil && p.defersDeletes {
			p.guardsDeletes = guard
			err = p.write(ctx, deletes)
			p.guardsDeletes = false
		}
	}
	return err
}

// mark records the checkpoints of the part's transactions, and collects the unpublished transactions.
func (p *part) mark(ctx context.Context) error {
	p.unpublished = changeSet{sink: p.sink}
	for _, t := range p.transactions {
		newer, err := p.to.Mark(ctx, t.Writer.String(), t.Checkpoint)
		if err != nil {
			return p.sink.wrap(t, err)
		}
		if newer {
			p.unpublished.transactions = append(p.unpublished.transactions, t)
		}
	}
	return p.unpublished.index(ctx, maxIndexedKeys)
}

func (s *Sink) wrap(t connector.Transaction, err error) error {
	return fmt.Errorf("%s: cannot publish transaction %d of %s: %w", s.cfg.Table, t.Checkpoint, t.Writer, err)
}

// finish retries the waiting rows, and postpones or rejects the remaining rows.
func finish(ctx context.Context, parts []*part) error {
	if err := resolveConflicts(ctx, parts); err != nil {
		return err
	}
	for _, p := range parts {
		if err := p.resolveCollisions(ctx); err != nil {
			return err
		}
		if err := p.postpone(ctx); err != nil {
			return err
		}
		if rows := p.rejected(); len(rows) > 0 {
			refused := &connector.Refused{Rows: rows}
			if all := p.unpublished.transactions; len(all) > 0 && !p.gaveUp {
				refused.NewestIn = all[len(all)-1].Checkpoint
			}
			if err := p.reject(refused); err != nil {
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
			if fault := (*connector.Fault)(nil); err != nil && (!errors.As(err, &fault) || fault.Permanent) {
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
