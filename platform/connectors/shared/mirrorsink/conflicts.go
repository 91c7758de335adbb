package mirrorsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// rejectedRows are the rows of a table that the database has rejected.
type rejectedRows struct {
	table   *table
	rows    *batch.Batch
	reasons []error
}

// writeOrdered writes the rows that the database accepts, and stops the tables that it cannot write.
func (p *publication) writeOrdered(ctx context.Context, tables []*table) (rejected []rejectedRows, err error) {
	for {
		tables, err = p.planAll(ctx, tables)
		if tables = slices.DeleteFunc(tables, func(t *table) bool { return len(t.changes) == 0 }); err != nil || len(tables) == 0 {
			return nil, err
		}
		failed := -1
		err = p.atomically(ctx, func() (err error) {
			if err = p.session.Sync(ctx); err == nil {
				rejected, failed, err = writeTables(ctx, tables)
			}
			return err
		})
		cause, ok := errors.AsType[tableError](err)
		switch {
		case !ok:
			return rejected, err
		case failed < 0:
			return nil, cause.error
		}
		if err := p.stopOn(ctx, tables[failed], cause); err != nil {
			return nil, err
		}
	}
}

func writeTables(ctx context.Context, tables []*table) (rejected []rejectedRows, failed int, err error) {
	changes := make([]database.TableChanges, len(tables))
	for i, t := range tables {
		changes[i] = t.plan.Direct()
		if changes[i].Rows, err = netChanges(t.changes, t.Key); err != nil {
			return nil, i, err
		}
		defer changes[i].Rows.Release()
		changes[i].Reject = func(rows []connector.RefusedRow) {
			copies, reasons := batch.NewBuilder(changes[i].Rows.Schema), make([]error, len(rows))
			for j, r := range rows {
				appendRows(copies, r.Of, []int32{int32(r.Row)})
				reasons[j] = r.Why
			}
			rejected = append(rejected, rejectedRows{t, copies.Finish("", 0), reasons})
		}
	}
	failed, err = database.WriteTables(ctx, changes)
	return rejected, failed, err
}

// handleRejected turns rows into dead letters, except for conflicts that the rest of the transaction may resolve.
func (p *publication) handleRejected(ctx context.Context, r rejectedRows, more bool) error {
	defer r.rows.Release()
	t := r.table
	if t.Stopped != "" {
		return nil
	}
	more = more && p.pendingBytes+sizeOf(r.rows) <= p.cfg.WindowBytes/2
	inSnapshot := t.Snapshot != "" || p.dirty[t]
	converted := asRejections(t.name, r.rows) // not released, because it outlives Publish
	var waiting []int32
	for row, why := range r.reasons {
		conflict, ok := errors.AsType[database.Conflict](why)
		switch {
		case ok && more:
			waiting = append(waiting, int32(row))
			continue
		case ok && inSnapshot && !conflict.Unique: // all of its rows could become dead letters
			return p.stop(ctx, t, fmt.Sprintf("the snapshot violates a foreign key; resync the table after the tables that it references, "+
				"or let the sink skip foreign keys (see enforce_foreign_keys): %v", why))
		case ok && t.Snapshot == tracking:
			t.Warning, p.dirty[t] = fmt.Sprintf("the snapshot conflicted with outdated rows; resync the table again: %v", why), true
		}
		p.rejected = append(p.rejected, connector.RefusedRow{Of: converted, Row: row, Why: fmt.Errorf("table %s: %w", t.name, why)})
	}
	if len(waiting) > 0 {
		p.add(t, mirror.Change, selection(r.rows, waiting))
	}
	return nil
}
