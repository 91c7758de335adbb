package database

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// part is one sink's share of a database transaction.
type part struct {
	sink         *Sink
	transactions []connector.Transaction
	unpublished  []connector.Transaction // a subset of transactions
	reject       func(*connector.Refused) error
	// defersDeletes is set if a table of the group references this one, so that its changes have to come first.
	defersDeletes bool
	cascades      []ForeignKey // those of these references that cascade
	guardsDeletes bool         // see checkCascades
	detaching     bool         // see retryDetached

	to         *target
	statements Statements
	// isolating is set if rejected rows are found with savepoints. Otherwise the first one fails the transaction.
	isolating  bool
	hasDeletes bool

	invalid []connector.RefusedRow
	// waiting are the deferred deletes and the conflicting rows. A row without a batch has been superseded.
	waiting       []connector.RefusedRow
	byKey         map[string]int // indexes waiting
	batches       []*batch.Batch // that invalid and waiting refer to, in order
	retainedBytes int
}

// reset forgets the rows that were not written.
func (p *part) reset() {
	release(p.batches)
	p.invalid, p.waiting, p.byKey, p.batches, p.retainedBytes, p.detaching = nil, nil, nil, nil, 0, false
}

// write writes a batch in the open transaction, except for the rows that have to wait or are invalid.
func (p *part) write(ctx context.Context, b *batch.Batch, deferDeletes bool) error {
	var now []int32
	var unwritten []connector.RefusedRow
	for _, row := range Every(b) {
		deletes := batch.TakesBack(b.Kind(int(row)))
		if p.hasDeletes = p.hasDeletes || deletes; deferDeletes && deletes {
			unwritten = append(unwritten, connector.RefusedRow{Of: b, Row: int(row)})
		} else {
			now = append(now, row)
		}
	}
	if err := p.attempt(ctx, b, now, &unwritten); err != nil {
		return err
	}
	if len(unwritten) > 0 {
		p.batches = append(p.batches, b.Retain())
		p.retainedBytes += b.Size()
	}
	waitingFrom := len(p.waiting)
	for _, row := range unwritten {
		// Without a key, only a missing parent row can be resolved later.
		if conflict := (Conflict{}); row.Why == nil || errors.As(row.Why, &conflict) && (len(p.sink.cfg.Key) > 0 || !conflict.Unique) {
			p.waiting = append(p.waiting, row)
		} else {
			p.invalid = append(p.invalid, row)
		}
	}
	return p.supersede(b, waitingFrom)
}

// supersede drops the waiting rows whose keys occur in b, and indexes the rows of b, which start at waitingFrom.
func (p *part) supersede(b *batch.Batch, waitingFrom int) error {
	if len(p.waiting) == 0 || len(p.sink.cfg.Key) == 0 {
		return nil
	}
	keyer, err := batch.NewKeyer(b.Schema, p.sink.cfg.Key)
	if err == nil {
		err = keyer.Encode(b)
	}
	if err != nil {
		return err
	}
	if p.byKey == nil {
		p.byKey = map[string]int{}
	}
	for i := range b.Len() {
		if at, ok := p.byKey[string(keyer.Keys.Key(i))]; ok {
			p.waiting[at].Of = nil
		}
	}
	physical := Every(b)
	for at := waitingFrom; at < len(p.waiting); at++ {
		i, _ := slices.BinarySearch(physical, int32(p.waiting[at].Row))
		p.byKey[string(keyer.Keys.Key(i))] = at
	}
	return nil
}

// attempt writes rows. If the part is isolating, it bisects them to find those that the database rejects.
func (p *part) attempt(ctx context.Context, b *batch.Batch, rows []int32, rejected *[]connector.RefusedRow) error {
	switch {
	case len(rows) == 0:
		return nil
	case !p.isolating:
		return p.statements.Write(ctx, b, rows)
	}
	if err := p.to.Run(ctx, "SAVEPOINT weir"); err != nil {
		return err
	}
	err := p.checkCascades(ctx, b, rows)
	if err == nil && p.detaching {
		err = p.statements.(Detacher).Detach(ctx, b, rows)
	} else if err == nil {
		err = p.statements.Write(ctx, b, rows)
	}
	if err == nil {
		return p.to.Run(ctx, "RELEASE SAVEPOINT weir")
	}
	why := p.to.Refusal(err)
	if errors.Is(err, errWouldCascade) {
		why = err
	}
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
		*rejected = append(*rejected, connector.RefusedRow{Of: b, Row: int(rows[0]), Why: why})
		return nil
	}
	half := len(rows) / 2
	if err := p.attempt(ctx, b, rows[:half], rejected); err != nil {
		return err
	}
	return p.attempt(ctx, b, rows[half:], rejected)
}

// rejected returns the rows that were not written, in their original order.
func (p *part) rejected() []connector.RefusedRow {
	order := make(map[*batch.Batch]int, len(p.batches))
	for i, b := range p.batches {
		order[b] = i
	}
	rows := slices.Concat(p.invalid, p.waiting)
	slices.SortFunc(rows, func(a, b connector.RefusedRow) int { return cmp.Or(order[a.Of]-order[b.Of], a.Row-b.Row) })
	return rows
}
