package deploy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	migrationInterval = 500 * time.Millisecond
	migrationRetry    = 15 * time.Second
	migrationTimeout  = time.Minute
	// migrationAuthor is the author of the revisions that a migration creates.
	migrationAuthor = "upgrade"
)

// errNoPlan reports a pipeline that has to keep its job graph until the user applies its file.
var errNoPlan = errors.New("the pipeline cannot be planned without changing its results")

// Migrate replaces the revisions and table definitions of earlier releases once all processes are upgraded. Revisions also
// arrive later, with a restored backup or a completed backfill. It returns when ctx is canceled.
func (s *Service) Migrate(ctx context.Context) {
	tick := time.NewTicker(migrationInterval)
	defer tick.Stop()
	m := migration{Service: s}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		state := s.Catalog()
		if s.Options.Node.Leads() && state.Settings.Level >= catalog.Format && (state.Revision != m.scanned || m.unfinished) {
			m.scanned, m.unfinished = state.Revision, false
			m.scanTables(ctx, state)
			m.scanPipelines(ctx, state)
		}
	}
}

// migration remembers what has been examined.
type migration struct {
	*Service
	scanned    uint64 // the catalog's revision
	unfinished bool
	tables     uint64                    // the catalog's revision up to which all tables are migrated
	due        map[revisionKey]time.Time // of the next attempt; zero if there is none
}

type revisionKey struct {
	uid     string
	graph   catalog.Digest
	desired catalog.Desired // only a pipeline that should run is backfilled
}

func (m *migration) scanTables(ctx context.Context, state *catalog.State) {
	for n := range state.Namespaces() {
		for t := range state.Tables(n.Name) {
			if t.Changed <= m.tables {
				continue
			}
			if err := m.migrateTable(ctx, t); errors.Is(err, catalog.ErrTooLarge) { // a retry would fail too
				m.Options.Log.Warn("cannot migrate a table of an earlier release", "table", catalog.Key(t.Namespace, t.Name), "error", err)
			} else if err != nil {
				m.unfinished = true
			}
		}
	}
	if !m.unfinished {
		m.tables = state.Revision
	}
}

func (s *Service) migrateTable(ctx context.Context, t *catalog.Table) error {
	statement := migrate.Definition(t.Statement, t.Format)
	if statement == t.Statement {
		return nil
	}
	change := catalog.TableChange{Name: t.Name, View: t.View, Kind: t.Kind, Statement: statement, Was: t.Changed}
	_, err := s.Options.Node.Propose(ctx, &catalog.DefineTables{At: s.Now(), Namespace: t.Namespace, Tables: []catalog.TableChange{change}})
	return err
}

func (m *migration) scanPipelines(ctx context.Context, state *catalog.State) {
	before := m.due
	m.due = make(map[revisionKey]time.Time, len(before))
	for p := range state.Pipelines("") {
		key := revisionKey{p.UID, p.Current.Graph, p.Desired}
		due, known := before[key]
		if !known || !due.IsZero() && time.Now().After(due) {
			due = m.attempt(ctx, p.UID)
		}
		m.due[key], m.unfinished = due, m.unfinished || !due.IsZero()
	}
}

// attempt migrates a pipeline if necessary, and returns the time of the next attempt.
func (m *migration) attempt(ctx context.Context, uid string) time.Time {
	ctx, cancel := context.WithTimeout(ctx, migrationTimeout)
	defer cancel()
	state := m.Catalog()
	p, ok := state.Pipeline(uid)
	if !ok {
		return time.Time{}
	}
	uses, err := m.UsesOf(ctx, p)
	switch {
	case err != nil:
	case !uses.Former && uses.Faults == nil:
		return time.Time{}
	case !isSettled(state, p, uses):
		return time.Now()
	default:
		err = m.migrate(ctx, p, true)
	}
	if err == nil {
		return time.Time{}
	} else if errors.Is(err, catalog.ErrStale) {
		return time.Now()
	}
	m.Options.Log.Warn("cannot migrate a pipeline of an earlier release", "pipeline", catalog.Key(p.Namespace, p.Name), "error", err)
	if errors.Is(err, errNoPlan) || errors.Is(err, pipelines.ErrRefused) {
		return time.Time{}
	}
	return time.Now().Add(migrationRetry)
}

// isSettled reports whether no backfill, canary or trial of a pipeline is in progress, and no faulty job is about to fail.
func isSettled(state *catalog.State, p *catalog.Pipeline, uses pipelines.Uses) bool {
	_, backfills := state.Successor(p)
	return !backfills && !p.Hidden() && p.Current.Canary == 0 && !(p.Job.State.Active() && (p.OnTrial() || uses.Faults != nil))
}

// migrate gives a pipeline a revision in today's format. If backfills is not set, that must be possible in place.
func (s *Service) migrate(ctx context.Context, p *catalog.Pipeline, backfills bool) error {
	s.keepDeadLetters(ctx, p)
	d, err := s.resolveRevision(ctx, p, &p.Current)
	switch {
	case d != nil && migrate.Faults(d.same) != nil && migrate.Faults(d.oldGraph) == nil:
		return s.commitFaults(ctx, d)
	case errors.As(err, new(*pipelines.ProblemsError)):
		return fmt.Errorf("%w: %w", errNoPlan, err)
	case err != nil:
		return err
	case d.migration.Route == migrate.Backfill && backfills && p.Desired == catalog.DesiredRunning:
		return s.migrateByBackfill(ctx, d)
	case d.recompiled:
		return fmt.Errorf("%w: %w", errNoPlan, d.migration.Reason)
	}
	c, err := s.planAgain(ctx, d, false)
	if err != nil {
		return err
	}
	decided, err := s.decideUpdate(ctx, c, backfillChoice{})
	if err != nil {
		return err
	}
	if err := failpoint.Hit(failpoint.MigrationPlanned); err != nil {
		return err
	}
	wasHeld := migrate.Admit(d.oldGraph, catalog.PreviousFormat) != nil && p.Job.State != catalog.JobFinished // which may have failed it
	if _, err = s.commit(ctx, decided, catalog.ApplyPipeline{Migrates: true, Restarts: wasHeld}, false); err == nil {
		s.Options.Log.Info("migrated a pipeline of an earlier release", "pipeline", catalog.Key(p.Namespace, p.Name), "route", d.migration.Route)
	}
	return err
}

// keepDeadLetters removes the earlier default limits from the dead-letter topic of a pipeline.
func (s *Service) keepDeadLetters(ctx context.Context, p *catalog.Pipeline) {
	uses, err := s.UsesOf(ctx, p)
	namespace, name, _ := strings.Cut(uses.DeadLetters, "/")
	if t, ok := s.Catalog().Topic(namespace, name); ok && t.System == topics.SystemDeadLetters && migrate.DiscardsDeadLetters(t.Retention) {
		_, err = s.Options.Topics.Update(ctx, &weirv1.UpdateTopicRequest{Namespace: namespace, Name: name, MaxAgeMs: new(uint64), MaxBytes: new(uint64)})
	}
	if err != nil {
		s.Options.Log.Warn("cannot remove the limits of a dead-letter topic", "topic", uses.DeadLetters, "error", err)
	}
}

// commitFaults stores the graph with the wrong results that only its script has revealed, so that it no longer runs.
func (s *Service) commitFaults(ctx context.Context, d *definition) error {
	marked, err := encodeGraph(d.same)
	if err != nil {
		return err
	}
	s.Naming().Lock()
	defer s.Naming().Unlock()
	if err := errors.Join(s.PutObject(ctx, objects.Graph(marked.digest), marked.encoded), s.PutObject(ctx, objects.File(d.spec), d.script.Text())); err != nil {
		return err
	}
	c := &catalog.ApplyPipeline{At: s.Now(), Namespace: d.namespace, Name: d.old.Name, Expect: d.old.Current.Number, Revision: d.old.Current, By: migrationAuthor, Migrates: true}
	c.Revision.Graph, c.Revision.Spec = marked.digest, d.spec
	_, err = s.Options.Node.Propose(ctx, c)
	return s.moved(d.old, err)
}

// migrateByBackfill recomputes the views of a pipeline with a known wrong result.
func (s *Service) migrateByBackfill(ctx context.Context, d *definition) error {
	c, err := s.planAgain(ctx, d, false)
	if err != nil {
		return err
	}
	decided, err := s.decide(ctx, c, &weirv1.ApplyPipelineRequest{Backfill: true})
	if err == nil {
		author := auth.From(ctx)
		author.ID = migrationAuthor
		_, err = s.commit(auth.With(ctx, author), decided, catalog.ApplyPipeline{}, false)
	}
	return err
}

// migrateFirst migrates the pipeline that a request changes, so that an unchanged file remains unchanged. It returns ErrMoved
// if the request has to be planned again.
func (s *Service) migrateFirst(ctx context.Context, d *definition) error {
	if d.old == nil || d.savepoint != nil || !migrate.IsFormer(d.oldGraph) {
		return nil
	}
	if uses, err := s.UsesOf(ctx, d.old); err != nil || !isSettled(s.Catalog(), d.old, uses) {
		return err
	}
	// If that fails, the request continues from the stored graph and reports any remaining cause.
	_ = s.migrate(ctx, d.old, false)
	if now, ok := s.Catalog().Pipeline(d.old.UID); ok && now.Current.Graph != d.old.Current.Graph {
		return ErrMoved
	}
	return nil
}

// isMigrationOf reports whether a migration is the only change to a pipeline.
func isMigrationOf(state *catalog.State, now, old *catalog.Pipeline) bool {
	r, ok := state.PastRevision(now.UID, now.Current.Number)
	return ok && r.By == migrationAuthor && now.Current.Number == old.Current.Number+1
}

// BeforeMigration returns the latest revision of a pipeline that no migration has created.
func BeforeMigration(state *catalog.State, p *catalog.Pipeline) *catalog.Revision {
	for n := p.Current.Number; ; n-- {
		if r, ok := state.PastRevision(p.UID, n); !ok {
			return &p.Current
		} else if r.By != migrationAuthor {
			return &r.Revision
		}
	}
}
