// Package completeness reports the input that is missing from views and sinks. Checkpoints count all omissions, a ledger
// counts the omissions that were repaired or acknowledged, and a report is their difference. See ADR 152.
package completeness

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deadletters"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// readTimeout limits the wait for the object store, after which a report is unknown.
	readTimeout = 2 * time.Second
	// maxReaders is the number of reports that a list reads concurrently.
	maxReaders = 16
)

// Service reports incomplete results. It is safe for concurrent use.
type Service struct {
	base       *pipelines.Service
	letters    *deadletters.Service
	trackers   sync.Map // *tracker by pipeline UID
	topologies sync.Map // *topology by namespace
	queue      chan *tracker
}

// New returns a service for the pipelines of base, and subscribes it to deletions of dead letters.
func New(base *pipelines.Service, letters *deadletters.Service) *Service {
	s := &Service{base: base, letters: letters, queue: make(chan *tracker, maxQueued)}
	letters.OnDelete = func(ctx context.Context, p *catalog.Pipeline, expired bool) error {
		return s.reconcile(ctx, p.UID, change{acceptsExpired: expired})
	}
	return s
}

// tracker caches the inputs of a pipeline's report. The values behind its pointers are immutable.
type tracker struct {
	uid      string
	report   atomic.Pointer[Report]
	extended atomic.Pointer[extendedReport]
	ledger   atomic.Pointer[ledger]
	census   atomic.Pointer[census]

	due         atomic.Int64 // Unix nanoseconds from which a read requests a reconciliation
	reading     lock
	reconciling lock
	copies      deadletters.Copies // guarded by reconciling
}

// lock is a mutex that can be awaited with a context.
type lock chan struct{}

func (l lock) acquire(ctx context.Context) error {
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l lock) release() { <-l }

func (s *Service) tracker(uid string) *tracker {
	t, ok := s.trackers.Load(uid)
	if !ok {
		t, _ = s.trackers.LoadOrStore(uid, &tracker{uid: uid, reading: make(lock, 1), reconciling: make(lock, 1)})
	}
	return t.(*tracker)
}

// Of returns the report for a pipeline's last checkpoint. It never reads a topic, and performs no I/O if nothing has
// changed since the last call.
func (s *Service) Of(ctx context.Context, p *catalog.Pipeline) *Report {
	r := s.own(ctx, p)
	if slices.ContainsFunc(r.Results, (*weirv1.IncompleteResult).GetUnknown) {
		return r
	}
	return s.withUpstream(ctx, p, r)
}

// own is like Of, but ignores the pipelines upstream.
func (s *Service) own(ctx context.Context, p *catalog.Pipeline) *Report {
	t := s.tracker(p.UID)
	r := t.cached(p)
	if r == nil {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		var err error
		if r, err = s.read(ctx, t, p); errors.Is(err, blob.ErrNotFound) { // the checkpoint was garbage-collected
			if latest, ok := s.base.Catalog().Pipeline(p.UID); ok {
				r, err = s.read(ctx, t, latest)
			}
		}
		if err != nil {
			return unknownReport(p, t.report.Load())
		}
	}
	if r.census == nil || len(r.tally)+len(r.Results) > 0 {
		s.schedule(t)
	}
	return r
}

// All returns the reports of several pipelines.
func (s *Service) All(ctx context.Context, list []*catalog.Pipeline) []*Report {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	out := make([]*Report, len(list))
	var readers sync.WaitGroup
	for first := range min(maxReaders, len(list)) {
		readers.Go(func() {
			for i := first; i < len(list); i += maxReaders {
				out[i] = s.Of(ctx, list[i])
			}
		})
	}
	readers.Wait()
	return out
}

// View returns what a view of a pipeline lacks, or nil. It omits a view that only depends on incomplete views, whose own
// counts are more useful. The caller must not modify the result.
func (s *Service) View(ctx context.Context, p *catalog.Pipeline, name string) *weirv1.IncompleteResult {
	for _, r := range s.Of(ctx, p).Results {
		if r.GetUnknown() || r.GetKind() == kindView && r.GetName() == name && !onlyFromViews(r) {
			return r
		}
	}
	return nil
}

func (t *tracker) cached(p *catalog.Pipeline) *Report {
	r := t.report.Load()
	if r == nil || r.version != versionOf(p) || r.ledger != t.ledger.Load() || r.census != t.census.Load() {
		return nil
	}
	return r
}

// read builds a report, and reads only the inputs that have changed.
func (s *Service) read(ctx context.Context, t *tracker, p *catalog.Pipeline) (*Report, error) {
	if err := t.reading.acquire(ctx); err != nil {
		return nil, err
	}
	defer t.reading.release()
	if r := t.cached(p); r != nil {
		return r, nil
	}
	var in inputs
	if old := t.report.Load(); old != nil {
		in = old.inputs
	}
	now := versionOf(p)
	if in.version.graph != now.graph {
		in.layout, in.renames = nil, nil
	}
	uses, err := s.base.UsesOf(ctx, p)
	if err == nil && in.version.manifest != now.manifest {
		in.tally, err = s.readTally(ctx, p)
	}
	if err != nil {
		return nil, err
	}
	in.version, in.census = now, t.census.Load()
	hasOmissions := len(in.tally) > 0 || uses.NotBackfilled || p.Divergences > 0
	if in.layout == nil && (hasOmissions || in.census != nil && len(in.census.open) > 0) {
		g, err := s.base.StoredGraph(ctx, now.graph)
		if err != nil {
			return nil, err
		}
		in.layout = layoutOf(g)
	}
	if in.renames, err = s.readRenames(ctx, p, &in); err != nil {
		return nil, err
	}
	if t.ledger.Load() == nil && hasOmissions {
		l, err := readLedger(ctx, s.base.Options.Blobs, p.UID, nil)
		if err != nil {
			return nil, err
		}
		t.ledger.CompareAndSwap(nil, l)
	}
	in.ledger = t.ledger.Load()
	r := newReport(in)
	t.report.Store(r)
	return r, nil
}

func (s *Service) readTally(ctx context.Context, p *catalog.Pipeline) (omissions.Tally, error) {
	if r, ok := s.base.Options.Report(p.UID); ok && r.NoOmissions && p.Job.Last != nil && r.ID == p.Job.Last.ID {
		return nil, nil
	}
	return s.letters.ReadTally(ctx, p)
}
