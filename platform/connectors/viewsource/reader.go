package viewsource

import (
	"context"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// reader reads a single view, for streaming queries and for job graphs without a shared log.
type reader struct {
	converter
	*stream
	rest *weirv1.FollowViewResponse // the entries that did not fit in the last fetch; nil if there are none
}

func newReader(ctx context.Context, s *source, at position) *reader {
	return &reader{converter: converter{at: at, out: batch.NewBuilder(s.updates)}, stream: s.follow(ctx, s.request(at))}
}

// Next implements connector.Reader.
func (r *reader) Next(ctx context.Context) (f connector.Fetch, err error) {
	m := r.rest
	if m == nil {
		if m, err = r.receive(ctx); err != nil {
			return f, err
		}
	}
	m, r.rest = r.divide(m, fetchsize.From(ctx))
	return r.fetch(m), nil
}

// divide splits a part of a snapshot at the limit. Other responses stay whole, so that no checkpoint divides a commit.
func (r *reader) divide(m *weirv1.FollowViewResponse, limit *fetchsize.Limit) (first, rest *weirv1.FollowViewResponse) {
	entries := m.GetEntries()
	if !m.GetSnapshot() && r.snapshot == 0 {
		return m, nil
	}
	n := limit.Take(len(entries))
	if n == len(entries) {
		return m, nil
	}
	return &weirv1.FollowViewResponse{Snapshot: m.GetSnapshot(), Entries: entries[:n]},
		&weirv1.FollowViewResponse{Entries: entries[n:], Cursor: m.GetCursor(), Consistent: m.GetConsistent()}
}
