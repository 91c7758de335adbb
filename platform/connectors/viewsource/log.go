package viewsource

import (
	"context"
	"encoding/json"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// logReader reads all views of a pipeline through one stream. Each move from one consistent set of upstream checkpoints to
// the next is a transaction. See ADR 177.
type logReader struct {
	*stream
	sources       []*source
	tables        []converter
	held          bool
	inTransaction bool
}

// OpenLog implements connector.SourceHooks.OpenLog.
func (s *source) OpenLog(ctx context.Context, tables []connector.LogTable) (connector.LogReader, error) {
	r, request := &logReader{}, &weirv1.FollowViewRequest{Pipeline: connector.CallerOf(ctx).PipelineUID}
	for _, t := range tables {
		member := t.Source.(*source)
		at, err := member.resume(t.After)
		if err != nil {
			return nil, err
		}
		r.sources, r.tables = append(r.sources, member), append(r.tables, converter{at: at, out: batch.NewBuilder(member.updates)})
		r.held, r.inTransaction = r.held || member.bound != nil, r.inTransaction || at.Cursor == ""
		request.Tables = append(request.Tables, member.request(at))
	}
	r.stream = s.follow(ctx, request)
	return r, nil
}

// HoldAt implements connector.Holder. Only a shared log can be held.
func (s *source) HoldAt(positions map[string]connector.Position) error {
	s.bound = new(Cursor(positions))
	return nil
}

// Watched implements connector.Watched.
func (s *source) Watched() bool { return s.canSleep.Load() }

// Cursor returns the cursor in the positions of a source, or an empty string.
func Cursor(positions map[string]connector.Position) string {
	var at position
	_ = json.Unmarshal(positions[splitID], &at) // the source reports an invalid position
	return at.Cursor
}

// Next implements connector.LogReader.
func (r *logReader) Next(ctx context.Context) (out connector.LogFetch, err error) {
	m, err := r.receive(ctx)
	if err != nil {
		return out, err
	}
	for i, t := range m.GetTables() {
		before := r.tables[i].at.Cursor
		f := r.tables[i].fetch(t)
		f.Awaited = m.GetConsistent() && t.GetCursor() != before
		if r.held && m.GetConsistent() {
			if f.Hold = connector.AtHold; m.GetPastBound() {
				f.Hold = connector.PastHold
			}
		}
		out.Tables = append(out.Tables, connector.TableFetch{Table: i, Fetch: f})
	}
	r.inTransaction = !m.GetConsistent()
	for _, s := range r.sources {
		s.canSleep.Store(m.GetConsistent() && !m.GetStayAwake() && !r.held)
	}
	out.LogProgress = r.Progress()
	return out, nil
}

// Progress implements connector.LogReader.
func (r *logReader) Progress() connector.LogProgress {
	tables := slices.Clone(r.tables)
	return connector.LogProgress{InTransaction: r.inTransaction, Positions: func() (out []connector.Position) {
		for i := range tables {
			out = append(out, tables[i].Position())
		}
		return out
	}}
}
