package views

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits and intervals of a feed.
const (
	// historyBytes bounds the commits from which subscribers can catch up or resume.
	historyBytes = 64 << 20
	// batchBytes is the size after which a subscriber that is behind takes no further commits for one event.
	batchBytes = 1 << 20
	// linger is how long a feed outlives its last subscriber, so that a reconnecting client can resume.
	linger = time.Minute
	// pausePerSubscriber spaces out commits, each of which wakes every subscriber. Checkpoints in between are combined.
	pausePerSubscriber = 50 * time.Microsecond
	// tick is how often a feed checks for expired rows, lost leadership and the end of linger.
	tick = time.Second
	// expiryPause is the ratio of the time between two scans for expired rows to the duration of one.
	expiryPause = 50
)

// feed follows the checkpoints of one view and computes each commit once for all subscribers. It never waits for a
// subscriber: each one walks the history at its own pace, and starts over with a snapshot if it falls off the end.
type feed struct {
	service *Service
	name    name

	// Guarded by Service.mu.
	subscribers int
	idleSince   time.Time

	bridging sync.Mutex // held while a commit from a retained checkpoint is computed

	mu       sync.Mutex // guards what follows
	head     moment
	advanced chan struct{} // closed when head or err changes
	err      error
	history  []*commit // oldest first
	next     map[position]*commit
	bytes    int
}

// join adds a subscriber to the feed of a view, and starts the feed if necessary.
func (s *Service) join(ctx context.Context, n name) (f *feed, err error) {
	err = s.Read(ctx, n.namespace, n.view, func(v *Version) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.subscribers >= MaxSubscribers {
			return problem.Hint(problem.Refuse(catalog.ErrLimit, "the server has reached the limit of %d subscriptions", MaxSubscribers), "close other subscriptions, or retry later")
		}
		if err := context.Cause(s.ctx); err != nil {
			return err
		}
		if f = s.feeds[n]; f == nil {
			f = &feed{service: s, name: n, head: moment{v, v.Clock(s.now())}, advanced: make(chan struct{}), next: map[position]*commit{}}
			s.feeds[n] = f
			s.tasks.Go(f.run)
		}
		f.subscribers++
		s.subscribers++
		return nil
	})
	return f, err
}

func (s *Service) now() int64 { return s.options.Clock().UnixMicro() }

func (f *feed) leave() {
	f.service.mu.Lock()
	defer f.service.mu.Unlock()
	f.subscribers--
	f.service.subscribers--
	f.idleSince = time.Now()
}

// retireIfIdle removes a feed that has had no subscribers for linger. Otherwise it returns their number.
func (f *feed) retireIfIdle() (subscribers int, retired bool) {
	f.service.mu.Lock()
	defer f.service.mu.Unlock()
	if retired = f.subscribers == 0 && time.Since(f.idleSince) > linger; retired {
		delete(f.service.feeds, f.name)
	}
	return f.subscribers, retired
}

func (f *feed) run() {
	s := f.service
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	moved := make(chan struct{}, 1)
	s.tasks.Go(func() {
		for range s.options.Node.Watch(ctx, 0) {
			select {
			case moved <- struct{}{}:
			default:
			}
		}
	})
	err := f.follow(ctx, moved)
	if err == nil {
		return
	}
	s.mu.Lock()
	delete(s.feeds, f.name)
	s.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
	close(f.advanced)
}

// follow advances the feed until it fails or is retired.
func (f *feed) follow(ctx context.Context, moved <-chan struct{}) error {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var nextScan time.Time
	for {
		expire := false
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-moved:
		case now := <-ticker.C:
			if !f.service.ServesReads() { // a follower that is cut off would serve old rows indefinitely
				return fmt.Errorf("cannot follow view %s: %w", f.name.view, raftmeta.ErrNotLeader)
			}
			expire = now.After(nextScan)
		}
		subscribers, retired := f.retireIfIdle()
		if retired {
			return nil
		}
		started := time.Now()
		advanced, err := f.advance(ctx, expire)
		if err != nil {
			return err
		}
		if expire {
			nextScan = started.Add(expiryPause * time.Since(started))
		}
		if advanced {
			backoff.Sleep(ctx, time.Duration(subscribers)*pausePerSubscriber)
		}
	}
}

// advance moves the head to the latest checkpoint. With expire, it also moves the clock of a view with a TTL.
func (f *feed) advance(ctx context.Context, expire bool) (advanced bool, err error) {
	from := f.latest()
	to := from
	err = f.service.Read(ctx, f.name.namespace, f.name.view, func(v *Version) error {
		to.Version = v
		return nil
	})
	if err != nil {
		return false, err
	}
	if expire && to.TTLMs > 0 || to.id != from.id {
		to.clock = max(to.clock, to.Clock(f.service.now()))
	}
	if to == from {
		return false, nil
	}
	var c *commit
	if to.id == from.id {
		// Without a commit, subscribers cannot reach the new head and take a snapshot of it.
		if c, err = diff(ctx, from, to); errors.Is(err, errCommitTooLarge) || errors.Is(err, blob.ErrNotFound) {
			c = nil
		} else if err != nil {
			return false, fmt.Errorf("cannot follow view %s: %w", f.name.view, err)
		}
	}
	f.mu.Lock()
	f.record(c)
	f.head = to
	close(f.advanced)
	f.advanced = make(chan struct{})
	f.mu.Unlock()
	f.service.evict(f.name, from.Version)
	return true, nil
}

func (f *feed) latest() moment {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.head
}

// record adds a commit to the history. A nil commit is a gap, which makes the history useless. The caller holds mu.
func (f *feed) record(c *commit) {
	if c == nil {
		f.history, f.bytes = nil, 0
		clear(f.next)
	}
	if c == nil || c.from == c.to {
		return
	}
	f.history, f.next[c.from] = append(f.history, c), c
	for f.bytes += c.bytes; f.bytes > historyBytes; f.history = f.history[1:] {
		oldest := f.history[0]
		if f.next[oldest.from] == oldest {
			delete(f.next, oldest.from)
		}
		f.bytes, f.history[0] = f.bytes-oldest.bytes, nil
	}
}

// progress is what a subscriber at some position does next.
type progress struct {
	head     moment
	advanced <-chan struct{}
	commits  []*commit
	// lost is true if the history does not contain the position.
	lost bool
}

func (f *feed) since(at position) (progress, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := progress{head: f.head, advanced: f.advanced}
	for head, bytes := f.head.position(), 0; at != head && bytes < batchBytes; {
		c := f.next[at]
		if c == nil {
			p.commits, p.lost = nil, true
			break
		}
		p.commits, at, bytes = append(p.commits, c), c.to, bytes+c.bytes
	}
	return p, f.err
}

// bridge adds a commit from a position that the history lacks, for example after a restart of the server. That is possible
// while the catalog retains the position's checkpoint. If it fails, the subscriber takes a snapshot.
func (f *feed) bridge(ctx context.Context, at position) {
	f.bridging.Lock()
	defer f.bridging.Unlock()
	p, err := f.since(at)
	if err != nil || !p.lost || at.definition != p.head.id {
		return
	}
	pipeline := p.head.pipelineIn(f.service.options.Node.View())
	if pipeline == nil || pipeline.Job.Last == nil {
		return
	}
	retained := append([]catalog.Checkpoint{*pipeline.Job.Last}, pipeline.Job.Retained...)
	i := slices.IndexFunc(retained, func(cp catalog.Checkpoint) bool { return cp.ID == at.checkpoint })
	if i < 0 || at.checkpoint > p.head.Checkpoint.Checkpoint {
		return
	}
	v, err := f.service.open(ctx, p.head.definition, withCheckpoint(pipeline, &retained[i]), p.head.Version)
	if err != nil {
		return
	}
	defer f.service.evict(f.name, v)
	from := moment{v, p.head.clock}
	if v.TTLMs > 0 {
		from.clock = at.clock
	}
	if c, err := diff(ctx, from, p.head); err == nil && c.from == at {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.record(c)
	}
}
