// Package views serves materialized views from their committed checkpoints: lookups by key, and subscriptions to changes.
// It also feeds the pipelines that read views. Rows come from the object store and never from tasks, whose state is
// uncommitted and can be rolled back by a restart.
package views

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Limits of the service.
const (
	// MaxKeys is the maximum number of keys in a lookup or a subscription.
	MaxKeys = 1000
	// MaxLookupBytes is the maximum size of the rows that a lookup returns.
	MaxLookupBytes = 16 << 20
	// MaxSubscribers is the maximum number of subscriptions per process.
	MaxSubscribers = 10_000
	// cacheBytes bounds the cached blocks of all views, as does one part in cacheShare of the memory budget.
	cacheBytes = 128 << 20
	cacheShare = 8
	// maxAttempts is how often a read starts if its checkpoint is garbage-collected meanwhile.
	maxAttempts = 5
)

// Options configures the service.
type Options struct {
	Node  *raftmeta.Node
	Blobs blob.Store
	// Memory is the account of the cache. It can be nil.
	Memory *memory.Account
	// List lists the views of a namespace. It can return some of them together with an error.
	List func(ctx context.Context, namespace string) ([]pipelines.View, error)
	// Uses returns the views that a pipeline has and reads.
	Uses         func(ctx context.Context, p *catalog.Pipeline) (pipelines.Uses, error)
	Graph        func(ctx context.Context, p *catalog.Pipeline) (*jobgraph.Graph, error)
	ManifestName func(uid string, cp catalog.Checkpoint) string
	Clock        func() time.Time
	Conn         *nats.Conn
	// Hurry wakes a sleeping pipeline, or requests a checkpoint of a running one.
	Hurry func(p *catalog.Pipeline)
	// Feeding is called before a pipeline receives changes of its input views.
	Feeding func(uid string)
	// AskLeader calls ServeHold on the leader, and keeps the call open until ctx ends. It is nil on a single node.
	AskLeader func(ctx context.Context, r *weirv1.HoldViewsRequest) (*weirv1.HoldViewsResponse, error)
	// LocalReads means that subscriptions are also served while another controller leads.
	LocalReads bool
	// Incomplete returns what a view lacks at the last checkpoint of p, or nil. The function can be nil.
	Incomplete func(ctx context.Context, p *catalog.Pipeline, view string) *weirv1.IncompleteResult
}

// Service reads views on a controller. It is safe for concurrent use. Each view with subscribers has a feed, and the
// tracker aligns the checkpoints of views that depend on each other. Close stops their goroutines.
//
// Invariants:
//   - A Version is a view at one committed checkpoint, and is immutable. Readers share it without locks, and can read it
//     while the pipeline is stopped.
//   - Each Read compares the cached version with this node's catalog, so it never starts with an older checkpoint than
//     the one that the node has applied.
//   - Read does not protect its checkpoint from garbage collection. If a file is gone, it repeats the callback with a
//     newer version, so the callback must be repeatable. Readers that require a fixed checkpoint hold a lease; see
//     Leased.
//   - A subscriber never delays a pipeline or another subscriber. If the changes that it requires are no longer
//     available, it receives a new snapshot.
//   - The service stores nothing durably. Epochs exist only in memory, and pipelines keep their cursors in their own
//     checkpoints, from which a new leader continues.
type Service struct {
	options Options
	cache   *snapshot.Cache
	files   *openFiles      // for indexes
	ctx     context.Context //nolint:containedctx // ends with Close
	cancel  context.CancelCauseFunc
	tasks   sync.WaitGroup
	tracker *tracker
	leases  leases
	owners  sync.Map // from name to the *catalog.Pipeline that had the view

	mu          sync.Mutex // guards what follows, and feed.subscribers
	handles     map[name]*handle
	feeds       map[name]*feed
	subscribers int
	sessions    map[string]int // see admitSession
}

type name struct{ namespace, view string }

// handle holds the newest version of a view that has been read.
type handle struct {
	version atomic.Pointer[Version]
	opening chan struct{} // a lock that can be awaited with a context
}

// New returns the service.
func New(o Options) *Service {
	if o.Clock == nil {
		o.Clock = time.Now
	}
	cache := snapshot.NewReservedCache(int(min(cacheBytes, o.Memory.Capacity()/cacheShare)), o.Memory)
	s := &Service{options: o, cache: cache, handles: map[name]*handle{}, feeds: map[name]*feed{}, sessions: map[string]int{}}
	s.files = &openFiles{Store: o.Blobs, files: map[string]*openFile{}}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.tracker = newTracker(s)
	return s
}

// Close ends all subscriptions.
func (s *Service) Close() {
	s.mu.Lock()
	s.cancel(raftmeta.ErrClosed)
	s.mu.Unlock()
	s.tasks.Wait()
}

// Read calls read with the latest committed version of a view. If that version is garbage-collected during the call, it
// calls read again with a newer one.
func (s *Service) Read(ctx context.Context, namespace, view string, read func(*Version) error) (err error) {
	if err := s.awaitView(ctx, name{topics.Namespace(namespace), view}); err != nil {
		return err
	}
	for range maxAttempts {
		var v *Version
		if v, err = s.latest(ctx, name{topics.Namespace(namespace), view}); err == nil {
			err = read(v)
		}
		if !errors.Is(err, blob.ErrNotFound) {
			break
		}
	}
	return err
}

// latest returns the latest committed version of a view. It costs no I/O unless the view's pipeline has committed a
// checkpoint since the last call.
func (s *Service) latest(ctx context.Context, n name) (*Version, error) {
	s.mu.Lock()
	h := s.handles[n]
	s.mu.Unlock()
	if h == nil {
		if _, err := s.find(ctx, n); err != nil {
			return nil, err
		}
		h = s.register(n)
	}
	if v := h.version.Load(); v.isLatest(s.options.Node.View()) {
		return v, nil
	}
	select {
	case h.opening <- struct{}{}:
		defer func() { <-h.opening }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	state, old := s.options.Node.View(), h.version.Load()
	if old.isLatest(state) {
		return old, nil
	}
	v, err := s.advance(ctx, n, state, old)
	if err != nil {
		return nil, err
	}
	h.version.Store(v)
	if old != nil {
		s.evict(n, old)
	}
	return v, nil
}

// register adds the handle of a view, and removes those of views that no longer exist.
func (s *Service) register(n name) *handle {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.handles[n]; h != nil {
		return h
	}
	state := s.options.Node.View()
	for other, h := range s.handles {
		if v := h.version.Load(); v != nil && v.pipelineIn(state) == nil {
			v.table.Evict()
			delete(s.handles, other)
		}
	}
	s.handles[n] = &handle{opening: make(chan struct{}, 1)}
	return s.handles[n]
}

// evict frees the cached blocks that only an old version uses.
func (s *Service) evict(n name, old *Version) {
	var used []*snapshot.Table
	s.mu.Lock()
	if h := s.handles[n]; h != nil && h.version.Load() != nil {
		used = append(used, h.version.Load().table)
	}
	if f := s.feeds[n]; f != nil {
		used = append(used, f.latest().table)
	}
	s.mu.Unlock()
	old.table.Evict(used...)
}

func (s *Service) find(ctx context.Context, n name) (pipelines.View, error) {
	all, listed := s.options.List(ctx, n.namespace)
	if i := slices.IndexFunc(all, func(v pipelines.View) bool { return v.Name == n.view }); i >= 0 {
		return all[i], nil
	}
	if listed != nil {
		return pipelines.View{}, listed
	}
	return pipelines.View{}, problem.Hint(problem.Refuse(catalog.ErrNotFound, "materialized view %q not found in namespace %s", n.view, n.namespace), "list the views with SHOW VIEWS, or GET /v1/views")
}

// advance opens the latest version of a view. old is an earlier version, or nil.
func (s *Service) advance(ctx context.Context, n name, state *catalog.State, old *Version) (*Version, error) {
	if old != nil {
		if p := old.pipelineIn(state); p != nil {
			return s.open(ctx, old.definition, p, old)
		}
	}
	found, err := s.find(ctx, n)
	if err != nil {
		return nil, err
	}
	d, err := newDefinition(found)
	if err != nil {
		return nil, fmt.Errorf("cannot read view %s: %w", n.view, err)
	}
	return s.open(ctx, d, found.Pipeline, old)
}

// open opens a view at the committed state of its pipeline.
func (s *Service) open(ctx context.Context, d *definition, p *catalog.Pipeline, old *Version) (*Version, error) {
	m, err := pipelines.ReadViewManifest(ctx, s.options.Blobs, p, s.options.ManifestName)
	if err != nil {
		return nil, fmt.Errorf("cannot read view %s: %w", d.Name, err)
	}
	return s.openAt(ctx, d, p, cmp.Or(m, &snapshot.Manifest{}), old)
}

// openAt is like open, with the pipeline's manifest.
func (s *Service) openAt(ctx context.Context, d *definition, p *catalog.Pipeline, m *snapshot.Manifest, old *Version) (v *Version, err error) {
	v = &Version{definition: d, manifest: p.Job.Restore(), savepoint: p.Job.Base != nil}
	if v.table, err = s.openTable(ctx, &d.View, m, old); err != nil {
		return nil, fmt.Errorf("cannot read view %s: %w", d.Name, err)
	}
	v.Checkpoint, v.Empty = m.Meta, m.Operator(d.Operator) == nil
	v.ReadyIndexes = s.readyIndexes(&d.View, m, old)
	return v, nil
}

// OpenTable opens the state of a view at a given checkpoint of its pipeline, using the service's cache.
func (s *Service) OpenTable(ctx context.Context, v *pipelines.View, m *snapshot.Manifest) (*snapshot.Table, error) {
	latest, _ := s.latest(ctx, name{v.Pipeline.Namespace, v.Name}) // without it, nothing is shared
	return s.openTable(ctx, v, m, latest)
}

// openTable reuses the indexes and cached blocks of another version, which can be nil.
func (s *Service) openTable(ctx context.Context, v *pipelines.View, m *snapshot.Manifest, other *Version) (*snapshot.Table, error) {
	o := snapshot.TableOptions{Store: s.options.Blobs, Cache: s.cache, Operator: v.Operator, State: view.State}
	if other != nil {
		o.Previous = other.table
	}
	return snapshot.OpenTable(ctx, m, o)
}
