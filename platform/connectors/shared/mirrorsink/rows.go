package mirrorsink

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	statementRows = 4096
	// minCopyRows is the size of an event from which Copier is worth its own round trip.
	minCopyRows = 128
	// maxCopyFailures bounds the exponent of table.copyPause.
	maxCopyFailures = 10
	// planTTL is how long a table of a Prefetcher that accepts rows is assumed to keep its definition.
	planTTL = 5 * time.Minute
)

// collect adds the rows of an event to the pending ones.
func (p *publication) collect(ctx context.Context, t *table, e mirror.Event) error {
	if e.Action == mirror.Keep && t.Snapshot != tracking {
		return nil
	}
	if p.add(t, e.Action, e.Rows.Retain()); p.pendingBytes < p.cfg.WindowBytes {
		return nil
	}
	return p.flush(ctx, true)
}

func (p *publication) add(t *table, action mirror.Action, b *batch.Batch) {
	if !t.hasRows() && !slices.Contains(p.pending, t) {
		p.pending = append(p.pending, t)
	}
	if p.pendingBytes += sizeOf(b); action == mirror.Keep {
		t.keeps = append(t.keeps, b)
	} else {
		t.changes = append(t.changes, b)
	}
}

func (p *publication) plan(ctx context.Context, t *table) error {
	if t.plan != nil {
		return nil
	}
	rows, invalid := (&mirror.Table{Name: t.name, Columns: t.Columns}).Schema()
	name, err := nameOf(p.cfg.Schema, t.name)
	if err = cmp.Or(invalid, err); err != nil {
		return tableError{err}
	}
	return p.step(ctx, func() (err error) {
		t.planned = time.Now()
		t.plan, err = p.session.PlanTable(ctx, name, rows, t.Key)
		return err
	})
}

// planAll plans tables, and omits the stopped tables from its result.
func (p *publication) planAll(ctx context.Context, tables []*table) ([]*table, error) {
	if session, ok := p.session.(Prefetcher); ok {
		var names []database.Name
		for _, t := range tables {
			if t.Stopped == "" && (t.plan == nil || time.Since(t.planned) > planTTL) {
				t.plan, names = nil, append(names, database.Qualify(p.cfg.Schema, t.name))
			}
		}
		defer session.Prefetch(ctx, names)()
	}
	for _, t := range tables {
		if t.Stopped == "" {
			if err := p.stopOn(ctx, t, p.plan(ctx, t)); err != nil {
				return nil, err
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return t.Stopped != "" }), nil
}

// flush writes the pending rows. If more follow in the transaction, rows that conflict with other rows stay pending.
func (p *publication) flush(ctx context.Context, more bool) error {
	tables, err := p.planAll(ctx, p.pending)
	if err != nil {
		return err
	}
	related, independent := p.splitRelated(tables)
	if err := p.writePipelined(ctx, independent); isTableError(err) {
		for _, t := range independent {
			t.plan = nil // it may have been altered
		}
		related = tables
	} else if err != nil {
		return err
	}
	rejected, err := p.writeOrdered(ctx, related)
	if err != nil {
		return err
	}
	for _, t := range tables {
		if err := p.stopOn(ctx, t, p.recordKeys(ctx, t)); err != nil {
			return err
		}
		t.discardRows()
	}
	p.pending, p.pendingBytes = nil, 0
	for _, r := range rejected {
		if err := p.handleRejected(ctx, r, more); err != nil {
			return err
		}
	}
	if p.spilled {
		return p.reportRejected()
	}
	return nil
}

// splitRelated separates the tables between which the database enforces foreign keys.
func (p *publication) splitRelated(tables []*table) (related, independent []*table) {
	if !p.session.EnforcesForeignKeys() {
		return nil, tables
	}
	names := map[string]bool{}
	for _, t := range tables {
		for _, key := range relationOf(t).ForeignKeys {
			names[key.Child], names[key.Parent] = true, true
		}
	}
	for _, t := range tables {
		if names[relationOf(t).Name] {
			related = append(related, t)
		} else {
			independent = append(independent, t)
		}
	}
	return related, independent
}

func relationOf(t *table) database.Relation { return t.plan.Direct().Relation }

// writePipelined writes all rows of the tables, or none.
func (p *publication) writePipelined(ctx context.Context, tables []*table) error {
	if len(tables) == 0 {
		return nil
	}
	mayCopy, copied := true, false
	write := func() error {
		for _, t := range tables {
			used, err := t.queueChanges(ctx, mayCopy)
			if copied = copied || used; err != nil {
				return err
			}
		}
		return nil
	}
	err := p.atomically(ctx, write)
	if mayCopy = false; copied && isTableError(err) {
		err = p.atomically(ctx, write)
	}
	return err
}

// queueChanges copies each run of large events that only insert, and upserts the net changes of each run of other events.
func (t *table) queueChanges(ctx context.Context, mayCopy bool) (copied bool, err error) {
	copier, ok := t.plan.(Copier)
	mayCopy = mayCopy && ok && t.Snapshot != tracking && t.copyPause == 0
	t.copyPause = max(t.copyPause-1, 0)
	copies := func(b *batch.Batch) bool {
		return mayCopy && b.Len() >= minCopyRows && bytes.Count(b.Kinds, []byte{batch.Insert}) == len(b.Kinds)
	}
	for rest := t.changes; len(rest) > 0 && err == nil; {
		n, copying := 1, copies(rest[0])
		for n < len(rest) && copies(rest[n]) == copying {
			n++
		}
		if !copying {
			err = t.queueNetChanges(ctx, rest[:n])
		} else if copied, err = true, copier.Copy(ctx, rest[:n]); err != nil {
			t.copyPause, t.copyFailures = 1<<t.copyFailures, min(t.copyFailures+1, maxCopyFailures)
		} else {
			t.copyFailures = 0
		}
		rest = rest[n:]
	}
	return copied, err
}

func (t *table) queueNetChanges(ctx context.Context, batches []*batch.Batch) error {
	b, err := netChanges(batches, t.Key)
	if err != nil {
		return err
	}
	defer b.Release()
	upserts, deletes := database.SplitDeletes(b, database.Every(b), nil, nil)
	for rows := range slices.Chunk(append(deletes, upserts...), statementRows) {
		if err := t.plan.Queue(ctx, b, rows); err != nil {
			return err
		}
		connector.ReportProgress(ctx)
	}
	return nil
}
