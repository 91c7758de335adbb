package database

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// maxHeldBytes bounds the rows of a spilled transaction that the database has rejected so far. Beyond it, they are passed
	// on before the rest of the transaction has been written.
	maxHeldBytes = 128 << 20
	// heldRowBytes is the estimated size of the reason and the bookkeeping of such a row.
	heldRowBytes = 256
)

// hold copies rejected rows. The rows of different chunks end up in one batch, so a retry can write them in one statement.
func (p *part) hold(rows []connector.RefusedRow) {
	_ = eachBatch(rows, func(b *batch.Batch, numbers []int32, group []connector.RefusedRow) error {
		if p.held == nil || !p.held.Schema().Equal(b.Schema) {
			p.seal()
			p.held = batch.NewBuilder(b.Schema)
		}
		before := p.held.Rows.Size()
		for i := range b.Columns {
			p.held.Column(i).AppendRows(&b.Columns[i], numbers)
		}
		for _, row := range group {
			p.held.EndChange(b.Time(row.Row), b.Kind(row.Row))
			p.reasons = append(p.reasons, row.Why)
		}
		p.heldBytes += p.held.Rows.Size() - before + len(group)*heldRowBytes
		return nil
	})
}

// seal adds the held rows to the waiting and invalid rows.
func (p *part) seal() {
	if p.held == nil {
		return
	}
	b := p.held.Finish("", 0)
	for row, why := range p.reasons {
		p.classify(connector.RefusedRow{Of: b, Row: row, Why: why})
	}
	p.batches, p.held, p.reasons = append(p.batches, b), nil, nil
}

// classify adds a rejected row to the waiting or invalid rows. Without a key, only a missing parent can be resolved later.
func (p *part) classify(row connector.RefusedRow) {
	if conflict := (Conflict{}); errors.As(row.Why, &conflict) && (len(p.sink.cfg.Key) > 0 || !conflict.Unique) {
		p.waiting = append(p.waiting, row)
	} else {
		p.invalid = append(p.invalid, row)
	}
}

// limitHeldRows enforces maxHeldBytes. It passes on the invalid rows. Conflicts are given up only if they are the majority.
func (p *part) limitHeldRows(ctx context.Context) error {
	if p.heldBytes <= maxHeldBytes || !p.spilled() {
		return nil
	}
	if p.seal(); len(p.waiting) > len(p.invalid) {
		defer p.reset()
		p.gaveUp = true
		return finish(ctx, []*part{p})
	}
	err := p.reject(&connector.Refused{Rows: p.invalid})
	waiting, batches := p.waiting, p.batches
	p.batches = nil
	p.reset()
	p.hold(waiting)
	release(batches)
	return err
}
