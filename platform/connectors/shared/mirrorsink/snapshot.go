package mirrorsink

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// mark applies a definition and starts a snapshot.
func (p *publication) mark(ctx context.Context, t *table, definition *mirror.Table) error {
	if err := p.forgetKeys(ctx, t); err != nil {
		return err
	}
	t.plan, t.copyPause, t.copyFailures = nil, 0, 0
	created, err := p.define(ctx, t, definition)
	if err != nil {
		return err
	}
	if t.Snapshot, t.Stopped, t.Warning, t.Dropped = filling, "", "", false; created {
		return nil
	}
	if err := p.plan(ctx, t); err != nil || len(t.Key) == 0 {
		return err
	}
	from, _ := t.plan.From()
	found, err := p.exists(ctx, from)
	if found {
		t.Snapshot = tracking
	}
	return err
}

// forgetKeys ends a snapshot.
func (p *publication) forgetKeys(ctx context.Context, t *table) error {
	if p.dirty[t] = true; t.Snapshot == tracking {
		defer reportActivity(ctx)()
		if err := p.forget(ctx, KeyTable, t.name); err != nil {
			return err
		}
		if err := p.session.Sync(ctx); err != nil {
			return err
		}
	}
	t.Snapshot = ""
	return nil
}

// recordKeys protects the pending rows from the sweep, including rejected rows. They must have been written.
func (p *publication) recordKeys(ctx context.Context, t *table) error {
	if t.Snapshot != tracking || !t.hasRows() {
		return nil
	}
	return p.atomically(ctx, func() error {
		b, err := netChanges(slices.Concat(t.changes, t.keeps), t.Key)
		if err != nil {
			return err
		}
		defer b.Release()
		for rows := range slices.Chunk(database.Every(b), statementRows) {
			if err := t.plan.RecordKeys(ctx, t.name, b, rows); err != nil {
				return err
			}
			connector.ReportProgress(ctx)
		}
		return nil
	})
}

// childrenFirst empties a list of tables, and calls do for them in an order in which their rows can be deleted.
func (p *publication) childrenFirst(ctx context.Context, list *[]*table, do func(context.Context, *table) error) error {
	if len(*list) == 0 {
		return nil
	}
	tables, err := p.planAll(ctx, *list)
	*list = nil
	for _, t := range slices.Backward(database.ParentsFirst(tables, relationOf)) {
		if err == nil && t.Stopped == "" {
			err = p.stopOn(ctx, t, do(ctx, t))
		}
	}
	return err
}

func (p *publication) sweep(ctx context.Context, t *table) error {
	if t.Snapshot == tracking {
		// Unlike an anti-join, a scalar subquery uses the index whatever the statistics of the freshly filled table are.
		from, hash := t.plan.From()
		if err := p.deleteRows(ctx, t, fmt.Sprintf("%s WHERE (SELECT 1 FROM %s AS weir_seen WHERE weir_seen.table_name = %s AND weir_seen.key_hash = %s) IS NULL",
			from, p.qualified(KeyTable), p.dialect.Literal(t.name), hash)); err != nil {
			return err
		}
	}
	return p.forgetKeys(ctx, t)
}

// truncate uses DELETE, because TRUNCATE is not isolated from readers.
func (p *publication) truncate(ctx context.Context, t *table) error {
	from, _ := t.plan.From()
	return p.deleteRows(ctx, t, from)
}

const unknownRows = "the destination table has rows that the source may not have, and Weir did not create it; delete them or set 'exclusive' = 'true', then resync the table"

// deleteRows deletes the rows of a FROM clause if the sink may, and otherwise reports them.
func (p *publication) deleteRows(ctx context.Context, t *table, rows string) error {
	if found, err := p.exists(ctx, rows); err != nil || !found { // its lock keeps the table from being replaced
		return err
	}
	layout, err := p.inspect(ctx, t.name)
	switch {
	case err != nil:
		return err
	case p.cfg.Exclusive || t.Owned && layout != nil && layout.Identity == t.Identity:
		return p.step(ctx, func() error { return p.session.Run(ctx, "DELETE FROM "+rows) })
	case len(t.Key) == 0: // a snapshot would duplicate the rows
		return tableErrorf(unknownRows)
	}
	t.Warning, p.dirty[t] = unknownRows, true
	return nil
}

func (p *publication) exists(ctx context.Context, from string) (found bool, err error) {
	err = p.step(ctx, func() error {
		rows, err := p.session.Query(ctx, "SELECT 1 FROM "+from+" LIMIT 1")
		found = len(rows) > 0
		return err
	})
	return found, err
}
