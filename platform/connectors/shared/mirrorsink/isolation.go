package mirrorsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// tableError stops a table. The transaction is still usable.
type tableError struct{ error }

func (e tableError) Unwrap() error { return e.error }

func tableErrorf(format string, args ...any) error { return tableError{fmt.Errorf(format, args...)} }

func isTableError(err error) bool { return errors.As(err, new(tableError)) }

func (p *publication) classify(err error) error {
	if err != nil && p.session.IsTableError(err) {
		return tableError{err}
	}
	return err
}

// atomically undoes the effects of do if it fails with a tableError.
func (p *publication) atomically(ctx context.Context, do func() error) error {
	if err := p.session.Queue(ctx, "SAVEPOINT weir_mirror"); err != nil {
		return err
	}
	failed := do()
	if failed == nil {
		failed = p.session.Sync(ctx)
	}
	if failed != nil && (!p.session.IsTableError(failed) || p.session.Run(ctx, "ROLLBACK TO SAVEPOINT weir_mirror") != nil) {
		return failed
	}
	connector.ReportProgress(ctx)
	return cmp.Or(p.session.Queue(ctx, "RELEASE SAVEPOINT weir_mirror"), p.classify(failed))
}

// step is like atomically for queries or a single statement, which may process a whole table.
func (p *publication) step(ctx context.Context, do func() error) error {
	defer reportActivity(ctx)()
	if p.dialect.TransactionalDDL {
		return p.atomically(ctx, do)
	}
	if err := p.session.Sync(ctx); err != nil {
		return err
	}
	return p.classify(do())
}

// reportActivity keeps the publication from timing out until stop is called. A statement that depends on the size of a table
// would otherwise be repeated forever.
func reportActivity(ctx context.Context) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for backoff.Sleep(running, time.Second) {
			connector.ReportProgress(ctx)
		}
	})
	return func() {
		cancel()
		reporter.Wait()
		connector.ReportProgress(ctx)
	}
}

// stopOn stops a table if err is a tableError, and returns any other error.
func (p *publication) stopOn(ctx context.Context, t *table, err error) error {
	if !isTableError(err) {
		return err
	}
	if fault, ok := errors.AsType[*connector.Fault](err); ok {
		err = fault
	}
	return p.stop(ctx, t, err.Error())
}

// stop skips the events of a table until its next Mark, and those of the tables that reference it.
func (p *publication) stop(ctx context.Context, t *table, reason string) error {
	p.cfg.Server.Log.Warn("the mirror stopped writing a table", "table", t.name, "reason", reason)
	t.discardRows()
	p.claim(t)
	t.Stopped, t.plan = reason, nil
	children, err := p.session.Referencing(ctx, t.name)
	for _, name := range children {
		if child := p.tables[name]; err == nil && child != nil && child.Writer == p.writer && child.Stopped == "" && !child.Dropped {
			err = p.stop(ctx, child, fmt.Sprintf("the table references table %s, which is stale", t.name))
		}
	}
	return err
}

// claim makes the table this writer's, and schedules saving its state. The column IDs of another writer are forgotten.
func (p *publication) claim(t *table) {
	if p.dirty[t] = true; t.Writer != p.writer {
		t.Writer, t.Columns = p.writer, slices.Clone(t.Columns)
		for i := range t.Columns {
			t.Columns[i].ID = 0
		}
	}
}
