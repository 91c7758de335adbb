package completeness

import (
	"context"
	"math"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// maxQueued bounds the pipelines that wait for a reconciliation. A later read requests the others again.
	maxQueued = 1 << 14
	// The pause between two reconciliations of a pipeline is at least minPause, and pauseFactor times the last census.
	minPause    = 5 * time.Second
	pauseFactor = 50
	// reconcileTimeout limits a reconciliation for which no user waits, and checkTimeout one for which Check waits.
	reconcileTimeout = time.Minute
	checkTimeout     = 500 * time.Millisecond
	// evictionInterval is how often the trackers of deleted pipelines are removed.
	evictionInterval = time.Minute
)

// publicationWait limits how long an acknowledgement waits for dead letters that are committed, but not yet in their topic,
// and how long a replay waits for the checkpoint of its records.
var publicationWait = backoff.Policy{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond, Timeout: 2 * time.Second}

// Run reconciles the pipelines whose reports were read, until ctx is canceled.
func (s *Service) Run(ctx context.Context) {
	eviction := time.NewTicker(evictionInterval)
	defer eviction.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case t := <-s.queue:
			s.refresh(ctx, t.uid)
			pause := minPause
			if c := t.census.Load(); c != nil {
				pause = max(pause, pauseFactor*c.took)
			}
			t.due.Store(time.Now().Add(pause).UnixNano())
		case <-eviction.C:
			for uid := range s.trackers.Range {
				if _, ok := s.base.Catalog().Pipeline(uid.(string)); !ok {
					s.trackers.Delete(uid)
				}
			}
		}
	}
}

// schedule requests a reconciliation if one is due.
func (s *Service) schedule(t *tracker) {
	due := t.due.Load()
	if time.Now().UnixNano() < due || !t.due.CompareAndSwap(due, math.MaxInt64) {
		return
	}
	select {
	case s.queue <- t:
	default:
		t.due.Store(due)
	}
}

func (s *Service) refresh(ctx context.Context, uid string) {
	ctx, cancel := context.WithTimeout(ctx, reconcileTimeout)
	defer cancel()
	if err := s.reconcile(ctx, uid, change{}); err != nil { // other checks report an unavailable store
		s.base.Options.Log.Debug("cannot count dead letters", "uid", uid, "error", err)
	}
}

// Check is like Of, but also looks for dead letters that no checkpoint has counted. It waits briefly for the first census.
func (s *Service) Check(ctx context.Context, p *catalog.Pipeline) *Report {
	t := s.tracker(p.UID)
	if t.census.Load() == nil {
		ctx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		s.refresh(ctx, p.UID)
	}
	s.schedule(t)
	return s.Of(ctx, p)
}

// awaitPublication waits until the dead letters of p's last checkpoint are stored, so that they are not taken for expired.
// After a timeout, a later census reports them again.
func (s *Service) awaitPublication(ctx context.Context, p *catalog.Pipeline) error {
	for retry := publicationWait.Start(); p.Job.Unpublished() && retry.Wait(ctx); {
		if now, ok := s.base.Catalog().Pipeline(p.UID); !ok || now.Job.Publish >= p.Job.Last.ID {
			break
		}
	}
	return ctx.Err()
}

// awaitCopies reconciles a pipeline until it has committed its replayed records. After a timeout, a later census notices that.
func (s *Service) awaitCopies(ctx context.Context, uid string) {
	for retry := publicationWait.Start(); ; {
		s.refresh(ctx, uid)
		p, exists := s.base.Catalog().Pipeline(uid)
		if c := s.tracker(uid).census.Load(); !exists || p.Desired != catalog.DesiredRunning || c == nil || !c.pending || !retry.Wait(ctx) {
			return
		}
	}
}
