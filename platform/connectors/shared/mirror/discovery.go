package mirror

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/connector"
)

// The tables are listed every listEvery, or listRatio times as long as that takes.
const (
	listEvery   = 2 * time.Second
	listRatio   = 50
	listTimeout = 5 * time.Minute
)

// discovery notices new, altered and dropped tables next to the log reader.
type discovery struct {
	task cdc.Task

	mu     sync.Mutex        // serializes the calls of the Database, and guards the rest
	listed map[string]string // the selected tables at the last reconciliation
	// outdated is done if they have changed since. Only the reader's goroutine replaces it.
	outdated context.Context //nolint:containedctx // a signal that can interrupt a read
	outdate  context.CancelFunc
}

func (r *reader) watch(ctx context.Context) {
	r.task.Start(ctx, func() {}, func(ctx context.Context) error {
		for took := time.Duration(0); backoff.Sleep(ctx, min(max(listEvery, listRatio*took), time.Minute)); {
			var err error
			if took, err = r.compare(ctx); err != nil && ctx.Err() == nil {
				r.log.Warn("cannot list the tables of the mirrored schema", "error", err)
			}
		}
		return nil
	})
}

// compare signals outdated if the tables have changed. It returns the time of a successful query.
func (r *reader) compare(ctx context.Context) (time.Duration, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	start := time.Now()
	listed, err := r.list(ctx)
	if err != nil {
		return 0, err
	}
	if !maps.Equal(listed, r.listed) {
		r.outdate()
	}
	return time.Since(start), nil
}

func (r *reader) list(ctx context.Context) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	listed, err := r.db.List(ctx)
	preview := connector.CallerOf(ctx).Once // which must not create a slot
	maps.DeleteFunc(listed, func(name, _ string) bool { return preview || !r.options.selects(name) })
	for name := range listed {
		listed[name] += r.options.Types
	}
	return listed, err
}

// reconcile updates the table set from the database, and collects the events of dropped tables.
func (r *reader) reconcile(ctx context.Context) error {
	listed, err := r.list(ctx)
	if err != nil {
		return err
	}
	if len(listed) > MaxTables {
		return connector.Permanentf(nil, "the mirror selects %d tables, but the limit is %d; divide them among several mirrors with INCLUDING TABLE", len(listed), MaxTables)
	}
	r.tables.include(listed)
	var changed []Member
	drains := map[*entry]*Drain{}
	drop := func(e *entry) {
		if r.canDrain(e) {
			drains[e] = &Drain{}
		} else {
			r.remove(e)
		}
	}
	for i := range r.tables.Tables {
		e := &r.tables.Tables[i]
		if id := r.requested(e.Table.Name); id > e.Requested {
			if e.Requested, e.newRequest, e.Lost = id, true, false; e.Stale != "" {
				e.Fingerprint = ""
			}
		}
		if fingerprint, ok := listed[e.Table.Name]; ok && fingerprint != e.Fingerprint {
			changed = append(changed, r.member(e))
		} else if !ok && !e.Absent {
			drop(e)
		}
	}
	found, err := r.db.Describe(ctx, changed)
	if err != nil {
		return err
	}
	entries := r.tables.byName()
	for _, m := range changed {
		e := entries[m.Name]
		f, ok := found[m.Name]
		if !ok {
			delete(listed, m.Name)
			drop(e)
			continue
		}
		if r.canDrain(e) {
			drains[e] = e.drainBefore(&f)
		}
		if drains[e] == nil {
			r.tables.define(e, &f)
			e.Fingerprint = listed[m.Name]
		}
	}
	r.setDrains(drains)
	r.listed = listed
	r.outdated, r.outdate = context.WithCancel(context.Background())
	return nil
}

func (r *reader) remove(e *entry) {
	if !e.Absent && e.Table.Columns != nil && r.options.selects(e.Table.Name) {
		r.announced = append(r.announced, Event{Action: Drop, Table: e.Table})
	}
	e.Absent, e.Fingerprint, e.Stale, e.Lost, e.At = true, "", "", false, nil
}

func (r *reader) member(e *entry) Member {
	m := Member{Table: e.Table, Rules: e.Rules, Requested: e.Requested, Drain: e.drain, OnAlter: func() { r.altered = true }}
	at := connector.Position(e.At)
	if at == nil && !e.newRequest { // only a new request overrides on_data_lost
		at = must(json.Marshal(cdc.Position{Requested: e.Requested}))
	}
	if r.logAt != nil {
		m.After = cdc.Join(r.logAt, at)
	}
	return m
}
