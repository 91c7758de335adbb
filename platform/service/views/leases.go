package views

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of the leases that protect checkpoints from garbage collection.
const (
	// MaxReadLease applies to a query or a transaction.
	MaxReadLease = time.Hour
	// maxCursorLease applies to the input of a pipeline that takes no checkpoints. It later continues with a snapshot.
	maxCursorLease = 24 * time.Hour
	// maxLoggedCursorLease replaces maxCursorLease for a checkpoint in the checkpoint log, whose size is limited.
	maxLoggedCursorLease = 2 * time.Minute
)

// leases counts the readers of checkpoints. The zero value is ready for use.
type leases struct {
	mu   sync.Mutex
	held map[string]map[catalog.Checkpoint]int // by pipeline

	listing sync.Mutex // guards what follows
	cursors map[string][]catalog.Checkpoint
	listed  time.Time
}

// hold protects the last checkpoints of pipelines until ctx ends or the result is called.
func (l *leases) hold(ctx context.Context, of []*catalog.Pipeline) context.CancelFunc {
	ctx, release := context.WithCancel(ctx)
	l.count(of, 1)
	context.AfterFunc(ctx, func() { l.count(of, -1) })
	return release
}

func (l *leases) count(of []*catalog.Pipeline, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held == nil {
		l.held = map[string]map[catalog.Checkpoint]int{}
	}
	for _, p := range of {
		if p.Job.Last == nil {
			continue
		}
		counts := l.held[p.UID]
		if counts == nil {
			counts = map[catalog.Checkpoint]int{}
			l.held[p.UID] = counts
		}
		if counts[*p.Job.Last] += n; counts[*p.Job.Last] == 0 {
			delete(counts, *p.Job.Last)
		}
		if len(counts) == 0 {
			delete(l.held, p.UID)
		}
	}
}

// lease keeps the last checkpoints of pipelines readable until ctx ends, for at most MaxReadLease.
func (s *Service) lease(ctx context.Context, of []*catalog.Pipeline) {
	limit := time.AfterFunc(MaxReadLease, s.leases.hold(ctx, of))
	context.AfterFunc(ctx, func() { limit.Stop() })
}

// Leased returns the checkpoints of a pipeline that queries, epochs and other pipelines read, oldest first. Some of them may
// already have been deleted.
func (s *Service) Leased(ctx context.Context, uid string) []catalog.Checkpoint {
	out := slices.Clone(s.cursorLeases(ctx)[uid])
	s.tracker.locked(func() {
		for _, c := range s.tracker.epochs.Entries(uid) {
			if last := c.pipeline.Job.Last; last != nil {
				out = append(out, *last)
			}
		}
	})
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	out = slices.AppendSeq(out, maps.Keys(s.leases.held[uid]))
	slices.SortFunc(out, func(a, b catalog.Checkpoint) int { return cmp.Compare(a.ID, b.ID) })
	return slices.Compact(out)
}

// cursorLeases returns the checkpoints from which pipelines continue after a restart. They follow from the catalog, so a new
// leader has them too. An error costs the affected reader a snapshot, and must not stop the collection of others' garbage.
func (s *Service) cursorLeases(ctx context.Context) map[string][]catalog.Checkpoint {
	l := &s.leases
	l.listing.Lock()
	defer l.listing.Unlock()
	if time.Since(l.listed) < tick {
		return l.cursors
	}
	l.cursors = map[string][]catalog.Checkpoint{}
	for p := range s.options.Node.View().Pipelines("") {
		if uses, err := s.options.Uses(ctx, p); err != nil || len(uses.ViewReads) == 0 || p.Job.Last == nil {
			continue
		}
		c, err := s.tracker.latest(ctx, p)
		if err != nil {
			continue
		}
		age := time.Duration(s.now()-p.Job.Last.Time) * time.Microsecond
		for _, in := range c.inputs {
			if cp := in.Checkpoint; cp != nil && age < maxCursorLease && (!cp.Logged || age < maxLoggedCursorLease) {
				l.cursors[in.Pipeline] = append(l.cursors[in.Pipeline], *cp)
			}
		}
	}
	l.listed = time.Now()
	return l.cursors
}
