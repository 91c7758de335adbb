package database

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// part is one sink's share of a database transaction.
type part struct {
	sink          *Sink
	transactions  []connector.Transaction
	unpublished   changeSet // a subset of transactions
	reject        func(*connector.Refused) error
	notifyPending func()
	// childrenPending is set if a pending upsert of the group may move a row away from a parent whose delete would cascade.
	childrenPending bool
	// defersDeletes is set if a table of the group references this one, so that its changes have to come first.
	defersDeletes bool
	cascades      []ForeignKey  // those of these references that cascade
	guardsDeletes bool          // see checkCascades
	detaching     bool          // see retryDetached
	contents      TableContents // before the transaction

	to         *target
	statements Statements
	// isolating is set if rejected rows are found with savepoints. Otherwise the first one fails the transaction.
	isolating bool

	// held and reasons are the rejected rows that have not been classified as invalid or waiting yet.
	held      *batch.Builder
	reasons   []error
	heldBytes int

	invalid []connector.RefusedRow
	waiting []connector.RefusedRow // the conflicting rows
	batches []*batch.Batch         // that invalid and waiting refer to, in order
	gaveUp  bool                   // conflicting rows were rejected early; see maxHeldBytes
}

// reset forgets the rows that were not written.
func (p *part) reset() {
	release(p.batches)
	p.held, p.reasons, p.heldBytes = nil, nil, 0
	p.invalid, p.waiting, p.batches, p.detaching = nil, nil, nil, false
}

func (p *part) spilled() bool {
	return slices.ContainsFunc(p.transactions, func(t connector.Transaction) bool { return t.Spilled != nil })
}

// write writes the unpublished rows of one kind in the open transaction, and holds those that the database rejects.
func (p *part) write(ctx context.Context, kind changeKind) error {
	defer p.seal()
	return p.unpublished.each(ctx, kind, func(b *batch.Batch, rows []int32, s Statements) error {
		var rejected []connector.RefusedRow
		p.statements = s
		if err := p.inSteps(rows, func(some []int32) error { return p.attempt(ctx, b, some, &rejected) }); err != nil {
			return err
		}
		p.hold(rejected)
		return p.limitHeldRows(ctx)
	})
}

// inSteps calls write with as many rows at a time as fit into a statement.
func (p *part) inSteps(rows []int32, write func([]int32) error) error {
	for len(rows) > 0 {
		n := min(len(rows), p.to.size.limit())
		if err := write(rows[:n]); err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

// execute writes or detaches rows, and measures how long that takes.
func (p *part) execute(ctx context.Context, b *batch.Batch, rows []int32) (err error) {
	start := time.Now()
	if p.detaching {
		err = p.statements.(Detacher).Detach(ctx, b, rows)
	} else {
		err = p.statements.Write(ctx, b, rows)
	}
	if p.to.failure = err; err == nil {
		p.to.size.observe(len(rows), time.Since(start))
		connector.ReportProgress(ctx)
	}
	return err
}

// attempt writes rows. If the part is isolating, it bisects them to find those that the database rejects.
func (p *part) attempt(ctx context.Context, b *batch.Batch, rows []int32, rejected *[]connector.RefusedRow) error {
	switch {
	case len(rows) == 0:
		return nil
	case !p.isolating:
		if err := p.checkCascades(ctx, b, rows); err != nil {
			return err
		}
		return p.execute(ctx, b, rows)
	}
	if err := p.to.Run(ctx, "SAVEPOINT weir"); err != nil {
		return err
	}
	err := p.checkCascades(ctx, b, rows)
	if err == nil {
		err = p.execute(ctx, b, rows)
	}
	if err == nil {
		return p.to.Run(ctx, "RELEASE SAVEPOINT weir")
	}
	why := p.to.rejection(err)
	if why == nil {
		return err
	}
	if err := p.to.Run(ctx, "ROLLBACK TO SAVEPOINT weir"); err != nil {
		return err
	}
	if err := p.to.Run(ctx, "RELEASE SAVEPOINT weir"); err != nil {
		return err
	}
	if len(rows) == 1 {
		connector.ReportProgress(ctx)
		*rejected = append(*rejected, connector.RefusedRow{Of: b, Row: int(rows[0]), Why: why})
		return nil
	}
	half := len(rows) / 2
	if err := p.attempt(ctx, b, rows[:half], rejected); err != nil {
		return err
	}
	return p.attempt(ctx, b, rows[half:], rejected)
}

// rejection is like Link.Refusal, and includes the rejections of checkCascades.
func (t *target) rejection(err error) error {
	if errors.Is(err, errWouldCascade) {
		return err
	}
	return t.Refusal(err)
}

// rejected returns the rows that were not written, in their original order.
func (p *part) rejected() []connector.RefusedRow {
	rows := slices.Concat(p.invalid, p.waiting)
	p.sortRows(rows)
	return rows
}

func (p *part) sortRows(rows []connector.RefusedRow) {
	order := make(map[*batch.Batch]int, len(p.batches))
	for i, b := range p.batches {
		order[b] = i
	}
	slices.SortFunc(rows, func(a, b connector.RefusedRow) int { return cmp.Or(order[a.Of]-order[b.Of], a.Row-b.Row) })
}
