package savepoints

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of scheduled savepoints.
const (
	// DefaultRetention applies if neither the pipeline nor the server sets one.
	DefaultRetention = 24 * time.Hour
	// MaxScheduled is the maximum number of scheduled savepoints per pipeline, regardless of the retention.
	MaxScheduled = 200
	// scheduleEvery is how often the leader looks for savepoints to create or delete.
	scheduleEvery = time.Second
	// maxScheduling is how many pipelines can wait for a scheduled savepoint at the same time.
	maxScheduling = 16
	// retryAfter is the pause after a savepoint has failed, unless the interval is shorter.
	retryAfter = time.Minute
)

// Schedule specifies how often savepoints are created and how long they are retained.
type Schedule struct {
	Interval  time.Duration // zero or less disables scheduled savepoints
	Retention time.Duration
}

// of returns the schedule of a pipeline, for which s contains the defaults. p is nil if the pipeline was deleted.
func (s Schedule) of(p *catalog.Pipeline) Schedule {
	if p != nil {
		s.Interval = cmp.Or(time.Duration(p.Current.SavepointIntervalMs)*time.Millisecond, s.Interval)
		s.Retention = cmp.Or(time.Duration(p.Current.SavepointRetentionMs)*time.Millisecond, s.Retention)
	}
	s.Retention = cmp.Or(s.Retention, DefaultRetention)
	return s
}

// due reports whether a pipeline requires another savepoint. kept are its scheduled ones, oldest first.
func (s Schedule) due(p *catalog.Pipeline, kept []*catalog.Savepoint, now time.Time) bool {
	job := &p.Job
	if s.Interval <= 0 || job.Last == nil || p.Hidden() || p.Behind() || !job.State.Active() && job.Unpublished() {
		return false
	}
	if len(kept) == 0 {
		return true
	}
	newest := kept[len(kept)-1]
	return newest.Checkpoint != job.Last.ID && now.Sub(time.UnixMicro(newest.Created)) >= s.Interval
}

// expired returns the scheduled savepoints to delete. While the pipeline exists, a savepoint is kept until its
// successor is older than the retention, so that every time within the retention has a savepoint before it.
func (s Schedule) expired(exists bool, kept []*catalog.Savepoint, now time.Time) []*catalog.Savepoint {
	old := 0
	for old < len(kept) && now.Sub(time.UnixMicro(kept[old].Created)) >= s.Retention {
		old++
	}
	if exists {
		old--
	}
	return kept[:max(old, len(kept)-MaxScheduled, 0)]
}

// scheduled returns the scheduled savepoints by pipeline UID, oldest first.
func scheduled(view *catalog.State) map[string][]*catalog.Savepoint {
	out := map[string][]*catalog.Savepoint{}
	for sp := range view.Savepoints() {
		if sp.Scheduled {
			out[sp.UID] = append(out[sp.UID], sp)
		}
	}
	for _, list := range out {
		slices.SortFunc(list, func(a, b *catalog.Savepoint) int { return cmp.Compare(number(a.ID), number(b.ID)) })
	}
	return out
}

// RunSchedule creates and deletes scheduled savepoints while this node leads, until ctx is canceled.
func (s *Service) RunSchedule(ctx context.Context) {
	var creating sync.WaitGroup
	defer creating.Wait()
	var busy sync.Map // UIDs
	var selection catalog.Selection
	hasSchedule := func(p *catalog.Pipeline) bool { return s.options.Schedule.of(p).Interval > 0 }
	slots := make(chan struct{}, maxScheduling)
	for backoff.Sleep(ctx, scheduleEvery) {
		if !s.options.Node.Leads() {
			continue
		}
		view, now := s.options.Node.View(), s.options.Clock()
		kept := scheduled(view)
		s.deleteExpired(ctx, view, kept, now)
		for p := range selection.Update(view, hasSchedule) {
			schedule := s.options.Schedule.of(p)
			if _, waits := busy.Load(p.UID); waits || len(slots) == cap(slots) || !schedule.due(p, kept[p.UID], now) {
				continue
			}
			busy.Store(p.UID, nil)
			slots <- struct{}{}
			creating.Go(func() {
				defer busy.Delete(p.UID)
				err := s.CreateExpiring(ctx, p.UID)
				<-slots
				pause := scheduleEvery // the next round may have read the catalog already
				if err != nil && ctx.Err() == nil {
					pause = min(schedule.Interval, retryAfter)
					s.options.Log.Warn("failed to create a scheduled savepoint", "pipeline", catalog.Key(p.Namespace, p.Name), "error", err)
				}
				backoff.Sleep(ctx, pause)
			})
		}
	}
}

// CreateExpiring creates a savepoint of a pipeline that is retained like a scheduled one.
func (s *Service) CreateExpiring(ctx context.Context, uid string) error {
	ctx, cancel := context.WithTimeout(ctx, makeLimit)
	defer cancel()
	return s.options.MakeScheduled(ctx, uid)
}

func (s *Service) deleteExpired(ctx context.Context, view *catalog.State, kept map[string][]*catalog.Savepoint, now time.Time) {
	for uid, list := range kept {
		p, exists := view.Pipeline(uid)
		for _, sp := range s.options.Schedule.of(p).expired(exists, list, now) {
			if err := s.delete(ctx, sp); err != nil && !errors.Is(err, catalog.ErrInUse) && ctx.Err() == nil {
				s.options.Log.Warn("failed to delete an expired savepoint", "savepoint", sp.ID, "error", err)
			}
		}
	}
}
