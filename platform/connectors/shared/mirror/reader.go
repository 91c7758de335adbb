package mirror

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// reader converts the fetches of a shared log to events. Whenever the tables change or one of them fails, it opens the log again
// at the same position. A table with a new definition joins as a new table, and is therefore resynchronized.
type reader struct {
	*source
	discovery

	tables *tableSet
	logAt  connector.Position  // where inner was opened
	inner  connector.LogReader // nil if no table is active
	active []*entry            // of inner
	// delivered is the progress of inner up to the last fetch that was converted.
	delivered connector.LogProgress
	failed    map[string]time.Time // when each table last failed
	failure   *failure

	announced  []Event // follow from the last reopening
	reopened   bool    // no fetch has reported that yet
	altered    bool    // see Member.OnAlter
	copying    bool    // the initial snapshots may be running
	endsDrains bool    // the next reconciliation applies the changes for which tables are draining
	events     *Encoder
	encoder    *positionEncoder
}

// failure is the permanent error of a table.
type failure struct {
	table string
	err   error
}

// retryWindow is the time within which a second failure makes a table stale. The first can come from a migration in progress.
const retryWindow = time.Minute

// noteFailure records an error that concerns one table, and reports whether it does.
func (r *reader) noteFailure(err error) bool {
	at, ok := errors.AsType[*cdc.TableError](err)
	if ok = ok && errors.Is(err, connector.ErrPermanent); ok {
		r.failure = &failure{r.active[at.Table].Table.Name, at.Err}
	}
	return ok
}

// reopen opens the log with the current tables.
func (r *reader) reopen(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var positions []connector.Position
	if r.inner != nil {
		_ = r.inner.Close() // it only reads
		r.logAt, positions = r.delivered.Parts()
	}
	r.tables, r.inner, r.delivered, r.reopened, r.copying = r.tables.withPositions(positions), nil, connector.LogProgress{}, true, true
	for {
		if err := r.settle(ctx); err != nil {
			return err
		}
		if err := r.open(ctx); !r.noteFailure(err) {
			return err
		}
	}
}

// settle reconciles the tables, and stops a table that has failed unless a new definition explains that.
func (r *reader) settle(ctx context.Context) error {
	f := r.failure
	var before entry
	if r.failure = nil; f != nil {
		e := r.tables.byName()[f.table]
		before, e.Fingerprint, r.endsDrains = *e, "", r.endsDrains || e.Draining
	}
	if err := outage.Retry(ctx, r.log, "list the tables to mirror", func() error { return r.reconcile(ctx) }); err != nil {
		return err
	}
	if f != nil {
		e := r.tables.byName()[f.table]
		if e.active() && e.Fingerprint == before.Fingerprint {
			if e.Lost = errors.As(f.err, new(*connector.DataLost)); e.Lost || time.Since(r.failed[f.table]) < retryWindow {
				e.Stale = connector.Plain(f.err)
				r.log.Warn("a mirrored table has stopped", "table", f.table, "error", f.err)
			}
			r.failed[f.table] = time.Now()
		}
	}
	r.tables.stopChildren()
	return nil
}

func (r *reader) open(ctx context.Context) (err error) {
	var members []Member
	var marks []Event
	r.active = nil
	for i := range r.tables.Tables {
		if e := &r.tables.Tables[i]; e.active() {
			if members, r.active = append(members, r.member(e)), append(r.active, e); e.At == nil {
				marks = append(marks, Event{Action: Mark, Table: e.Table})
			}
			if e.Rules != nil && (e.At == nil || e.newRules) {
				marks = append(marks, e.rulesEvent())
			}
		}
	}
	if members == nil {
		r.logAt = nil
		return r.db.Release(ctx)
	}
	if r.inner, err = r.db.OpenLog(ctx, members); err == nil {
		r.delivered, r.announced = r.inner.Progress(), append(r.announced, marks...)
		for i := range r.tables.Tables {
			e := &r.tables.Tables[i]
			e.newRequest, e.newRules = false, false
		}
	}
	return err
}

// Progress implements connector.LogReader.
func (r *reader) Progress() connector.LogProgress {
	inner, tables := r.delivered, r.tables
	if inner.Parts == nil {
		inner.Parts = func() (connector.Position, []connector.Position) { return nil, nil }
		inner.Status = func() []connector.TableStatus { return nil }
	}
	return connector.LogProgress{
		InTransaction: inner.InTransaction || len(r.announced) > 0, Snapshot: inner.Snapshot,
		Status: func() []connector.TableStatus { return tables.status(inner.Status()) },
		Positions: func() []connector.Position {
			log, positions := inner.Parts()
			return []connector.Position{r.encoder.encode(log, tables, positions)}
		},
	}
}

// Next implements connector.LogReader.
func (r *reader) Next(ctx context.Context) (connector.LogFetch, error) {
	for !r.reopened {
		f, outdated, err := r.read(ctx)
		switch {
		case ctx.Err() != nil:
			return connector.LogFetch{}, ctx.Err()
		case outdated || r.noteFailure(err):
			err = r.reopen(ctx)
		case err == nil:
			return r.convert(f)
		}
		if err != nil {
			return connector.LogFetch{}, err
		}
	}
	for _, event := range r.announced {
		if err := r.events.Append(event, time.Now().UnixMicro()); err != nil {
			return connector.LogFetch{}, err
		}
	}
	r.announced, r.reopened = nil, false
	return r.finish(connector.Fetch{Advanced: true, Drained: r.inner == nil}), nil
}

// read returns the next fetch of the log, unless the tables have changed.
func (r *reader) read(ctx context.Context) (f connector.LogFetch, outdated bool, err error) {
	ctx, cancel := context.WithCancel(fetchsize.With(ctx, nil)) // the limit counts events, not their rows
	defer cancel()
	if r.interruptible() {
		if r.endsDrains = r.drained(); r.endsDrains || r.outdated.Err() != nil {
			return f, true, nil
		}
		defer context.AfterFunc(r.outdated, cancel)()
	}
	if r.inner == nil {
		<-ctx.Done()
	} else {
		f, err = r.inner.Next(ctx)
	}
	outdated = ctx.Err() != nil
	r.altered = r.altered || slices.ContainsFunc(f.Tables, func(t connector.TableFetch) bool { return len(t.Rejected) > 0 }) // a column may have been widened
	if !outdated && r.altered && err == nil {
		r.altered = false
		_, failed := r.compare(ctx)
		outdated = failed != nil || r.outdated.Err() != nil
	}
	if outdated {
		f.Release()
	}
	return f, outdated, err
}

// interruptible reports whether opening the log again would repeat little work.
func (r *reader) interruptible() bool {
	r.copying = r.copying && r.delivered.Snapshot != "" &&
		slices.ContainsFunc(r.delivered.Status(), func(s connector.TableStatus) bool { return s.Phase == connector.TableSnapshotting })
	return !r.copying && !r.delivered.InTransaction && !r.scanning()
}

// scanning reports whether a table without a key is being copied, which cannot be resumed.
func (r *reader) scanning() bool {
	if r.delivered.Snapshot == "" || !slices.ContainsFunc(r.active, func(e *entry) bool { return len(e.Table.Key) == 0 }) {
		return false
	}
	for i, s := range r.delivered.Status() {
		if s.Copied > 0 && len(r.active[i].Table.Key) == 0 {
			return true
		}
	}
	return false
}

// Close implements connector.LogReader.
func (r *reader) Close() error {
	if err := r.task.Stop(); err != nil || r.inner == nil {
		return err
	}
	return r.inner.Close()
}
