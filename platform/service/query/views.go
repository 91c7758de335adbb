package query

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// queryViews are the materialized views that a query may read. All of one pipeline are read at
// one checkpoint, however long the query takes.
type queryViews struct {
	service   *Service
	known     []pipelines.View
	unread    error // why the list may be incomplete
	listed    bool
	held      map[string]*held // those that the query reads, by name
	manifests map[string]*snapshot.Manifest
	followed  bool // the query reads their changes rather than a checkpoint

	used []int // the indexes in known of the views that the query reads or follows
}

// held is a view at a checkpoint.
type held struct {
	pipelines.View
	manifest *snapshot.Manifest // nil if there is none yet, so it has no rows
	keys     [][]byte           // whose rows the query needs; nil for all
	limit    *limit             // nil if the query needs all rows
	index    *indexPlan         // nil if the query uses no index

	conditions []*expr.Node // that the needed rows satisfy
}

func (t *tables) list() []pipelines.View {
	if !t.views.listed {
		t.views.known, t.views.unread = t.listViews()
		t.views.listed = true
	}
	return t.views.known
}

func (t *tables) viewNames() []string {
	var out []string
	for _, v := range t.list() {
		out = append(out, v.Name)
	}
	return out
}

// View implements sqlfile.StateCatalog.
func (t *tables) View(name string) ([]query.Field, []string, bool, error) {
	if table := t.suppliedTable(name); table != nil {
		return table.Fields, nil, true, nil
	}
	at := slices.IndexFunc(t.list(), func(v pipelines.View) bool { return v.Name == name })
	if at < 0 {
		return nil, nil, false, nil
	}
	if !slices.Contains(t.views.used, at) {
		t.views.used = append(t.views.used, at)
	}
	h := &held{View: t.views.known[at]}
	if !t.views.followed {
		t.views.held[name] = h
	}
	var fields []query.Field
	for _, c := range h.Columns {
		fields = append(fields, query.Field{Name: c.Name, Type: c.Type, NativeType: h.NativeTypes[c.Name]})
	}
	if h.Counted {
		return fields, nil, true, nil
	}
	return fields, h.Key, true, nil
}

// incomplete returns the views of the query that lack rows.
func (v *queryViews) incomplete(ctx context.Context) (out []*weirv1.IncompleteResult) {
	for _, at := range v.used {
		view := &v.known[at]
		if h := v.held[view.Name]; h != nil {
			view = &h.View
		}
		if r := v.service.options.Views.IncompleteAt(ctx, view); r != nil {
			out = append(out, r)
		}
	}
	return out
}

// holdViews selects consistent checkpoints for the views that the query reads, and leases them.
func (t *tables) holdViews() error {
	if len(t.views.held) == 0 {
		return nil
	}
	var read []*catalog.Pipeline
	for _, h := range t.views.held {
		read = append(read, h.Pipeline)
	}
	at, err := t.checkpoints(read)
	if err != nil {
		return err
	}
	for _, i := range t.views.used {
		h := t.views.held[t.views.known[i].Name]
		if h == nil {
			continue
		}
		h.Pipeline = at[h.Pipeline.UID]
		if err := t.hold(h); err != nil {
			return fmt.Errorf("cannot read view %s: %w", h.Name, err)
		}
		t.notes = append(t.notes, t.views.service.staleNotes(t.ctx, &h.View)...)
	}
	return nil
}

// checkpoints returns pipelines at the checkpoints that the query reads, by UID.
func (t *tables) checkpoints(read []*catalog.Pipeline) (map[string]*catalog.Pipeline, error) {
	service := t.views.service.options.Views
	if s := snapshotOf(t.ctx); s != nil {
		return s.checkpoints(t.ctx, service, read)
	}
	held, err := service.Hold(t.ctx, t.ctx, read, views.MaxAlignWait)
	return held.Pipelines, cmp.Or(err, cmp.Or(slices.Collect(maps.Values(held.Lagging))...))
}

// staleNotes returns a note if a view does not follow its input.
func (s *Service) staleNotes(ctx context.Context, v *pipelines.View) []string {
	stale := s.options.Views.Stale(ctx, v)
	if stale == nil {
		return nil
	}
	return []string{fmt.Sprintf("%s has been stale since %s (pipeline %s: %s)", v.Name, stale.GetSince().AsTime().Format(time.RFC3339), stale.GetPipeline(), stale.GetReason())}
}

// hold reads the manifest of a view's checkpoint, and adds a note that identifies it.
func (t *tables) hold(h *held) error {
	p := h.Pipeline
	if p.Job.Restore().IsZero() {
		note := fmt.Sprintf("%s has no rows yet: pipeline %s has no checkpoint", h.Name, p.Name)
		if p.Job.State == catalog.JobFailed {
			note += " and has failed; for the cause, run: weir why " + p.Name
		}
		t.notes = append(t.notes, note)
		return nil
	}
	m, ok := t.views.manifests[p.UID]
	if !ok {
		var err error
		o := &t.views.service.options
		if m, err = pipelines.ReadViewManifest(t.ctx, o.Blobs, p, o.ManifestName); err != nil {
			return swept(err)
		}
		t.views.manifests[p.UID] = m
	}
	if m.Operator(h.Operator) == nil && (m.Meta.Revision != p.Current.Number || p.Job.Last == nil) {
		t.notes = append(t.notes, fmt.Sprintf("%s has no rows yet: pipeline %s has no checkpoint since its query changed", h.Name, p.Name))
		return nil
	}
	h.manifest = m
	t.notes = append(t.notes, checkpointNote(&h.View, &m.Meta, t.views.service.now()))
	t.chooseIndex(h, t.views.service.options.Views.IndexesAt(t.ctx, &h.View, m))
	return nil
}

func checkpointNote(v *pipelines.View, m *snapshot.Meta, now time.Time) string {
	origin := fmt.Sprintf("checkpoint %d", m.Checkpoint)
	if base := v.Pipeline.Job.Base; base != nil {
		origin = "savepoint " + base.Savepoint
	}
	return fmt.Sprintf("%s as of %s of pipeline %s, %s ago", v.Name, origin, v.Pipeline.Name, ageOf(now.Sub(time.UnixMicro(m.TakenMicros))))
}

func (s *Service) now() time.Time {
	if s.options.Clock == nil {
		return time.Now()
	}
	return s.options.Clock()
}

// ageOf formats a duration for users.
func ageOf(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.1f s", max(d, 0).Seconds())
	}
	return d.Round(time.Second).String()
}

// open creates a source for a job. It reads the views that the query was planned with.
func (t *tables) open(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
	if kind == connectors.State {
		return t.stateSource(options, rows)
	}
	if kind != connectors.View {
		return t.views.service.options.OpenSource(ctx, kind, options, rows)
	}
	var o struct{ View string }
	if err := json.Unmarshal(options, &o); err != nil {
		return nil, fmt.Errorf("read options: %w", err)
	}
	if table := t.suppliedTable(o.View); table != nil {
		return &suppliedSource{Supplied: table, wanted: rows}, nil
	}
	h := t.views.held[o.View]
	if h == nil {
		return nil, fmt.Errorf("view %q is missing from the query plan", o.View)
	}
	return &heldSource{held: h, views: t.views.service.options.Views, wanted: rows, nowMicros: t.views.service.now().UnixMicro()}, nil
}
