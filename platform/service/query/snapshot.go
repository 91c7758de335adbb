package query

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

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
	at      map[string]*catalog.Pipeline // by UID
	lagging map[string]error             // for each pipeline that is not consistent with those related to it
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
		s.at, s.lagging, s.failure = align(t.ctx, s.life, t.views.service.options.Views, all, snapshotAlignWait)
		s.taken = t.ctx.Err() == nil
	}
	return s.views, s.unread
}

// checkpoints returns the snapshot's pipelines. It fails if this query and earlier ones read views that are inconsistent.
func (s *Snapshot) checkpoints(ctx context.Context, service *views.Service, read []*catalog.Pipeline) (map[string]*catalog.Pipeline, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range read {
		if s.lagging[p.UID] != nil {
			s.read[p.UID] = p
		}
	}
	groups, err := service.Related(ctx, slices.Collect(maps.Values(s.read)))
	for _, group := range groups {
		if len(group) > 1 {
			return nil, s.lagging[group[0].UID]
		}
	}
	return s.at, cmp.Or(s.failure, err)
}

// align selects consistent checkpoints of pipelines, and leases them until life ends. A group of related pipelines without
// a common epoch keeps its checkpoints, and its members are in lagging. Both results are keyed by UID.
func align(ctx, life context.Context, service *views.Service, all []*catalog.Pipeline, wait time.Duration) (at map[string]*catalog.Pipeline, lagging map[string]error, err error) {
	service.Lease(life, all)
	groups, err := service.Related(ctx, all)
	errs := make([]error, len(groups))
	var waiting sync.WaitGroup
	for i, group := range groups {
		if len(group) == 1 {
			continue
		}
		waiting.Go(func() {
			if group, errs[i] = service.Align(ctx, group, wait); errs[i] == nil {
				groups[i] = group
				service.Lease(life, group)
			}
		})
	}
	waiting.Wait()
	at, lagging = map[string]*catalog.Pipeline{}, map[string]error{}
	for i, group := range groups {
		for _, p := range group {
			at[p.UID], lagging[p.UID] = p, errs[i]
		}
	}
	return at, lagging, err
}
