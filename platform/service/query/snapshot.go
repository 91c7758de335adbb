package query

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// snapshotAlignWait is how long a snapshot waits for a common epoch. It covers views that the transaction may never read.
const snapshotAlignWait = 2 * time.Second

// Snapshot makes several queries read the materialized views of a namespace at the same checkpoints, which the first query
// selects and leases.
type Snapshot struct {
	life context.Context //nolint:containedctx // ends the leases
	end  context.CancelFunc

	mu      sync.Mutex
	taken   bool
	views   []pipelines.View
	unread  error
	held    views.Held
	failure error
	read    map[string]*catalog.Pipeline // the lagging pipelines that queries have read
}

// NewSnapshot returns a snapshot that lasts until ctx ends or it is closed.
func NewSnapshot(ctx context.Context) *Snapshot {
	s := &Snapshot{read: map[string]*catalog.Pipeline{}}
	s.life, s.end = context.WithCancel(ctx)
	return s
}

// Close releases the checkpoints. s can be nil.
func (s *Snapshot) Close() {
	if s != nil {
		s.end()
	}
}

type snapshotKey struct{}

// WithSnapshot returns a context whose queries read from a snapshot. If s is nil, each reads the latest checkpoints.
func WithSnapshot(ctx context.Context, s *Snapshot) context.Context {
	if s == nil {
		return ctx
	}
	return context.WithValue(ctx, snapshotKey{}, s)
}

func snapshotOf(ctx context.Context) *Snapshot {
	s, _ := ctx.Value(snapshotKey{}).(*Snapshot)
	return s
}

// listViews returns the views that a query can read, with their pipelines' checkpoints. It can return some of them together
// with an error.
func (t *tables) listViews() ([]pipelines.View, error) {
	s := snapshotOf(t.ctx)
	if s == nil {
		return t.pipelines.Views(t.ctx, t.namespace)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.taken {
		s.views, s.unread = t.pipelines.Views(t.ctx, t.namespace)
		all := make([]*catalog.Pipeline, len(s.views))
		for i := range s.views {
			all[i] = s.views[i].Pipeline
		}
		// Waiting for the positions would wake all views of the namespace, so checkpoints rejects them.
		if !views.Waits(t.ctx) {
			s.held, s.failure = t.views.service.options.Views.Hold(t.ctx, s.life, all, snapshotAlignWait)
		}
		s.taken = t.ctx.Err() == nil && s.failure == nil && !views.Waits(t.ctx)
	}
	return s.views, s.unread
}

// checkpoints returns the snapshot's pipelines. It fails if this query and earlier ones read views that are inconsistent.
func (s *Snapshot) checkpoints(ctx context.Context, service *views.Service, read []*catalog.Pipeline) (map[string]*catalog.Pipeline, error) {
	if views.Waits(ctx) {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "a transaction with a snapshot cannot wait for positions"), "use READ COMMITTED, or RESET weir.after")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range read {
		if s.held.Lagging[p.UID] != nil {
			s.read[p.UID] = p
		}
	}
	groups, err := service.Related(ctx, slices.Collect(maps.Values(s.read)))
	for _, group := range groups {
		if len(group) > 1 {
			return nil, s.held.Lagging[group[0].UID]
		}
	}
	return s.held.Pipelines, cmp.Or(s.failure, err)
}
