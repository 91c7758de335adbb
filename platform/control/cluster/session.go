package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/procstats"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// Times and limits of a session.
const (
	// heartbeat is how often the leader hears of progress: often enough that a
	// checkpoint is not late by it, and far below the lease.
	heartbeat     = 50 * time.Millisecond
	idleHeartbeat = time.Second // without jobs
	// With many jobs, the interval grows by heartbeatPerJob for each. Checkpoint requests are sent immediately anyway.
	heartbeatPerJob = time.Millisecond
	maxHeartbeat    = 500 * time.Millisecond
	numbersEvery    = time.Second
	reportLimit     = silence // for one report
	joinLimit       = 10 * time.Second
	firstRetry      = 20 * time.Millisecond
	mostRetry       = time.Second
	sayAfter        = 2 * time.Second // of a join that does not succeed
	// MaxQueued is how many events may wait for a leader, and MaxLines how many log lines.
	MaxQueued = 4096
	MaxLines  = 1024
)

// Host is the worker behind a session.
type Host interface {
	// Assign, Trigger, Abort and Prepare are told one at a time and must not block for long.
	Assign(epoch uint64, u Update)
	Trigger(epoch uint64, t scheduler.Trigger)
	Abort(epoch uint64, a scheduler.Abort)
	Prepare(epoch uint64, p scheduler.Prepare)
	// Holding says anew what holds, for a leader that begins with nothing.
	Holding(epoch uint64) []scheduler.Event
	Progress() []scheduler.Progress
	Numbers() []JobNumbers
	// Sources returns the progress to share with other workers, and RemoteSources receives theirs.
	Sources() []SourceProgress
	RemoteSources(sources []SourceProgress)
	// Paused returns the jobs whose sources must pause on all workers, and RemotePaused receives those of other workers.
	Paused() []string
	RemotePaused(uids []string)
	// StopAll ends every task and returns when none runs.
	StopAll(reason string)
}

// SessionOptions is what a session needs.
type SessionOptions struct {
	Leader  Leader
	Joining Joining
	Host    Host
	Vitals  func() procstats.Snapshot // nil: nobody knows them
	Log     *slog.Logger
}

// Session keeps a worker in its cluster. Tell queues what the leader has to know.
type Session struct {
	options SessionOptions
	wake    chan struct{}
	woken   atomic.Bool // by Wake

	mu       sync.Mutex // guards what follows
	joined   Joined
	events   []scheduler.Event
	measures []Measure
	lines    []Line
	renewed  time.Time // when the newest answered report was sent; zero: the lease is given up
	base     Report    // the fields that every report must repeat, because the leader replaces them
}

// NewSession makes a session; Join and Run start it.
func NewSession(o SessionOptions) *Session {
	o.Joining.Protocol, o.Joining.Level = Protocol, catalog.Format
	return &Session{options: o, wake: make(chan struct{}, 1)}
}

// Epoch is the registration, 0 before there is one.
func (s *Session) Epoch() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.joined.Epoch
}

// Tell queues a report of what happened.
func (s *Session) Tell(e scheduler.Event) {
	s.mu.Lock()
	if len(s.events) < MaxQueued {
		s.events = append(s.events, e)
	} else {
		s.renewed = time.Time{} // what is not said would be missed: better to begin anew
	}
	s.mu.Unlock()
	s.signal()
}

// Measured queues how long tasks took for a checkpoint.
func (s *Session) Measured(m Measure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.measures) < MaxQueued {
		s.measures = append(s.measures, m)
	}
}

// Line queues a log line; when too many wait, the newest are dropped.
func (s *Session) Line(l Line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) < MaxLines {
		s.lines = append(s.lines, l)
	}
}

// Wake makes the next report due now, with the progress of all jobs.
func (s *Session) Wake() {
	s.woken.Store(true)
	s.signal()
}

func (s *Session) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Join registers the worker, trying for as long as ctx lives unless it is refused.
func (s *Session) Join(ctx context.Context) (Joined, error) {
	begun, said := time.Now(), false
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for {
		attempt, cancel := context.WithTimeout(ctx, joinLimit)
		joined, err := s.options.Leader.Join(attempt, s.options.Joining)
		cancel()
		if err == nil {
			s.mu.Lock()
			s.joined, s.renewed = joined, time.Now()
			s.events, s.measures, s.base = nil, nil, Report{Epoch: joined.Epoch} // those of a registration that is over
			s.mu.Unlock()
			return joined, nil
		}
		if errors.Is(err, ErrRefused) || ctx.Err() != nil {
			return joined, err
		}
		if !said && time.Since(begun) > sayAfter {
			said = true
			s.options.Log.Warn("the worker has not joined the cluster yet; retrying", "error", err)
		}
		if !retry.Wait(ctx) {
			return joined, fmt.Errorf("%w; stopped retrying: %w", err, ctx.Err())
		}
	}
}

// Run works until ctx ends, or a leader refuses the worker for good. Every task
// has ended when it returns.
func (s *Session) Run(ctx context.Context) error {
	for {
		reason := s.hold(ctx)
		if ctx.Err() != nil {
			s.options.Host.StopAll("the worker is shutting down")
			return nil
		}
		s.options.Log.Warn("the worker lost its registration; stopping its tasks and rejoining", "epoch", s.Epoch(), "reason", reason)
		s.options.Host.StopAll(reason.Error())
		if _, err := s.Join(ctx); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
	}
}

// hold keeps one registration until it is over, and says why it is.
func (s *Session) hold(parent context.Context) error {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	var parts sync.WaitGroup
	defer parts.Wait()
	parts.Go(func() { s.keepLease(ctx, cancel) })
	parts.Go(func() { s.report(ctx) })
	epoch := s.Epoch()
	retry := backoff.Policy{Initial: firstRetry, Max: mostRetry}.Start()
	for {
		err := s.options.Leader.Follow(ctx, epoch, func(w Word) error {
			retry.Reset()
			s.hear(epoch, w)
			return nil
		})
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, ErrUnknownWorker):
			cancel(err)
			return err
		}
		s.options.Log.Debug("the connection to the leader ended", "error", err)
		if !retry.Wait(ctx) {
			return context.Cause(ctx)
		}
	}
}

func (s *Session) hear(epoch uint64, w Word) {
	switch {
	case w.Update != nil:
		s.options.Host.Assign(epoch, *w.Update)
		if w.Update.Resync { // a connection begins: this leader may know nothing yet
			s.again(epoch)
		}
	case w.Trigger != nil:
		s.options.Host.Trigger(epoch, *w.Trigger)
	case w.Abort != nil:
		s.options.Host.Abort(epoch, *w.Abort)
	case w.Prepare != nil:
		s.options.Host.Prepare(epoch, *w.Prepare)
	case w.Again:
		s.again(epoch)
	}
}

func (s *Session) again(epoch uint64) {
	for _, e := range s.options.Host.Holding(epoch) {
		s.Tell(e)
	}
	s.Wake()
}

// report sends what is queued, and a sign of life when nothing is. Events can come hundreds of times per second, so the
// jobs are examined only once per heartbeat.
func (s *Session) report(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var numbered, progressed time.Time
	interval := heartbeat
	for {
		select {
		case <-s.wake:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		if interval > heartbeat {
			runtime.Gosched() // the other jobs of a round add their events to this report
		}
		now, next := time.Now(), interval
		var progress []scheduler.Progress
		examine := s.woken.Swap(false) || now.Sub(progressed) >= interval
		if examine {
			s.examineSources()
			if progress, progressed = s.options.Host.Progress(), now; len(progress) == 0 {
				next = idleHeartbeat
			}
			interval = min(max(time.Duration(len(progress))*heartbeatPerJob, heartbeat), maxHeartbeat)
		}
		r := s.collect(progress)
		if now.Sub(numbered) >= numbersEvery {
			r.Jobs, numbered = s.options.Host.Numbers(), now
			if s.options.Vitals != nil {
				r.Vitals = s.options.Vitals()
			}
		}
		reply, delivered := s.send(ctx, r)
		if !delivered {
			timer.Reset(heartbeat)
			continue
		}
		if examine {
			s.options.Host.RemoteSources(reply.Sources)
			s.options.Host.RemotePaused(reply.Paused)
		}
		if len(r.Events) > 0 && next != idleHeartbeat {
			next = min(2*next, maxHeartbeat) // the next event probably comes by then, and saves a separate report
		}
		timer.Reset(time.Until(progressed.Add(next)))
	}
}

// examineSources updates what each report contains about the sources.
func (s *Session) examineSources() {
	sources, paused := s.options.Host.Sources(), s.options.Host.Paused()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.base.Sources, s.base.Paused = sources, paused
}

func (s *Session) collect(progress []scheduler.Progress) Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.base
	r.Progress, r.Events, r.Measures, r.Lines = progress, s.events, s.measures, s.lines
	s.events, s.measures, s.lines = nil, nil, nil
	return r
}

// send delivers a report; what was not taken is queued again in front.
func (s *Session) send(ctx context.Context, r Report) (reply Reply, delivered bool) {
	begin := time.Now()
	if _, local := s.options.Leader.(*Desk); !local { // a Desk ignores the context
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, reportLimit)
		defer cancel()
	}
	reply, err := s.options.Leader.Report(ctx, r)
	if err == nil {
		s.extendLease(begin)
		return reply, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(r.Events, s.events...)
	s.measures = append(r.Measures, s.measures...)
	if room := MaxLines - len(s.lines); room > 0 {
		s.lines = append(r.Lines[:min(room, len(r.Lines))], s.lines...)
	}
	return reply, false
}
