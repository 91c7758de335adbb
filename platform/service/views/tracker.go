package views

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/service/views/epoch"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// tracker follows the checkpoints of the pipelines that read or feed other pipelines, and owns their epochs.
type tracker struct {
	service  *Service
	watching sync.Once

	mu        sync.Mutex // guards what follows, and the readers of epochs
	epochs    *epoch.Set[*checkpoint]
	pipelines map[string]*tracked
	waiters   map[string]map[*waiter]bool // by pipeline
}

type tracked struct {
	loading chan struct{} // a lock that can be awaited with a context
	latest  *checkpoint   // can be nil
	// unchanged is the newest checkpoint of each view that had the same stamp as its predecessor. A sleeping reader can
	// continue from it if the checkpoint of its cursor is gone.
	unchanged map[string]*catalog.Checkpoint
	// receiving is when the pipeline was sent its first input since its last checkpoint, or zero.
	receiving time.Time
}

// waiter is signaled when the catalog entry or an epoch of one of its pipelines changes.
type waiter struct {
	signal    chan struct{}
	pipelines []string
}

func newWaiter() *waiter { return &waiter{signal: make(chan struct{}, 1)} }

func (w *waiter) wake() {
	select {
	case w.signal <- struct{}{}:
	default:
	}
}

func newTracker(s *Service) *tracker {
	t := &tracker{service: s, pipelines: map[string]*tracked{}, waiters: map[string]map[*waiter]bool{}}
	t.epochs = epoch.NewSet[*checkpoint](t.notify)
	return t
}

// notify signals the waiters of a pipeline. The caller holds mu.
func (t *tracker) notify(uid string) {
	for w := range t.waiters[uid] {
		w.wake()
	}
}

func (t *tracker) locked(do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	do()
}

// watch replaces the pipelines of a waiter.
func (t *tracker) watch(w *waiter, uids []string) {
	t.watching.Do(func() {
		s := t.service
		s.mu.Lock()
		defer s.mu.Unlock()
		if revision := s.options.Node.View().Revision; s.ctx.Err() == nil {
			s.tasks.Go(func() { t.run(s.ctx, revision) })
		}
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, uid := range w.pipelines {
		if delete(t.waiters[uid], w); len(t.waiters[uid]) == 0 {
			delete(t.waiters, uid)
		}
	}
	w.pipelines = uids
	for _, uid := range uids {
		if t.waiters[uid] == nil {
			t.waiters[uid] = map[*waiter]bool{}
		}
		t.waiters[uid][w] = true
	}
}

func (t *tracker) run(ctx context.Context, after uint64) {
	for u := range t.service.options.Node.Watch(ctx, after) {
		t.mu.Lock()
		var changed []string
		if u.Resync {
			changed = slices.AppendSeq(slices.Collect(maps.Keys(t.pipelines)), maps.Keys(t.waiters))
		}
		for _, c := range u.Changes {
			if c.Kind == catalog.KindPipeline {
				changed = append(changed, c.Key)
			}
		}
		for _, uid := range changed {
			if _, exists := t.service.options.Node.View().Pipeline(uid); !exists {
				delete(t.pipelines, uid)
				t.epochs.Forget(uid)
			}
			t.notify(uid)
		}
		t.mu.Unlock()
	}
}

var errRedefined = fmt.Errorf("a view was redefined while it was being read: %w", catalog.ErrStale)

// latest returns the last checkpoint of a pipeline, and enters it in the epochs. It returns errRedefined if the pipeline no
// longer has the revision of p.
func (t *tracker) latest(ctx context.Context, p *catalog.Pipeline) (c *checkpoint, err error) {
	var entry *tracked
	t.locked(func() {
		if entry = t.pipelines[p.UID]; entry == nil {
			entry = &tracked{loading: make(chan struct{}, 1), unchanged: map[string]*catalog.Checkpoint{}}
			t.pipelines[p.UID] = entry
		}
	})
	select {
	case entry.loading <- struct{}{}:
		defer func() { <-entry.loading }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	for range maxAttempts {
		now, ok := t.service.options.Node.View().Pipeline(p.UID)
		if !ok || !sameRevision(now, p) {
			return nil, errRedefined
		}
		if c = entry.latest; c != nil && sameRevision(c.pipeline, now) && c.pipeline.Job.Restore() == now.Job.Restore() {
			return c, nil
		}
		if c, err = t.service.readCheckpoint(ctx, now, c); !errors.Is(err, blob.ErrNotFound) {
			break
		}
	}
	if err == nil {
		t.observe(entry, c)
	}
	return c, err
}

func (t *tracker) observe(entry *tracked, c *checkpoint) {
	t.mu.Lock()
	defer t.mu.Unlock()
	previous := cmp.Or(entry.latest, c)
	if !sameRevision(previous.pipeline, c.pipeline) {
		t.epochs.Forget(c.pipeline.UID)
	}
	for view, stamp := range c.stamps {
		if stamp == previous.stamps[view] {
			entry.unchanged[view] = c.pipeline.Job.Last
		}
	}
	entry.latest, entry.receiving = c, time.Time{}
	t.epochs.Observe(c.pipeline.UID, c)
}

// equivalent returns a checkpoint that may have the stamp of a cursor, or nil.
func (t *tracker) equivalent(in input) *catalog.Checkpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	if entry := t.pipelines[in.Pipeline]; entry != nil {
		return entry.unchanged[in.view]
	}
	return nil
}

// receiving returns tracked.receiving. If that is zero, it first sets it to start.
func (t *tracker) receiving(uid string, start time.Time) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	entry := t.pipelines[uid]
	if entry == nil {
		return time.Time{}
	}
	if entry.receiving.IsZero() {
		entry.receiving = start
	}
	return entry.receiving
}
