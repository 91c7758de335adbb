package changesets

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// recordRetry is the pause before views that could not be bound are tried again.
const recordRetry = time.Minute

// recordViews records the current columns in the plain views that have none, because an earlier release or its backup created them.
// Their meaning does not change, so no dependent has to follow. It runs until ctx is canceled.
func (s *Service) recordViews(ctx context.Context) {
	tried := map[*catalog.Table]time.Time{} // the zero time means that there is nothing to record
	for backoff.Sleep(ctx, idleInterval) {
		state := s.Deploy.Catalog()
		if !s.Deploy.Options.Node.Leads() || state.Settings.Level < catalog.Format {
			continue
		}
		current := make(map[*catalog.Table]time.Time, len(tried))
		for t := range state.Tables("") {
			if !t.View {
				continue
			}
			at, known := tried[t]
			if !known || !at.IsZero() && time.Since(at) > recordRetry {
				if at = (time.Time{}); s.recordView(ctx, state, t) != nil {
					at = time.Now()
				}
			}
			current[t] = at
		}
		tried = current
	}
}

func (s *Service) recordView(ctx context.Context, state *catalog.State, t *catalog.Table) error {
	v := frontend.StoredView(t.Statement)
	if v == nil || slices.ContainsFunc(v.Options, syntax.Option.IsRecord) {
		return nil
	}
	records, err := s.Queries.Check(ctx, s.Deploy.NewDraft(state), t.Namespace, frontend.ParseSQL(nil, t.Statement+viewProbe))
	if err != nil || len(records.Views[t.Name]) == 0 {
		return err
	}
	if err := pipelines.CheckChangeSets(state, t.Namespace, []catalog.Object{catalog.ObjectOf(t.Kind, t.Name)}, nil); err != nil {
		return err
	}
	change := catalog.TableChange{Name: t.Name, View: true, Statement: v.WithReads(records.Views[t.Name]).String(), Was: t.Changed}
	_, err = s.Deploy.Options.Node.Propose(ctx, &catalog.DefineTables{At: s.Deploy.Now(), Namespace: t.Namespace, Tables: []catalog.TableChange{change}})
	return err
}
