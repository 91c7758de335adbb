// Package wakeup detects new records for sleeping pipelines. It subscribes to the subjects of their
// topics, which is cheap and immediate. A notification can arrive before its record is stored, or
// be lost, so the package also polls the streams with an increasing interval.
package wakeup

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/scheduler"
)

// Intervals and limits.
const (
	firstPause = time.Second // until a stream is polled again
	nextPause  = 5 * time.Second
	lastPause  = 30 * time.Second
	lookLimit  = 5 * time.Second // for one stream
	atOnce     = 16              // concurrent stream polls, and concurrent new subscriptions
	cheaper    = 100             // how many times cheaper it is to check a stream in bulk than individually

	firstRetry = 200 * time.Millisecond
	mostRetry  = 5 * time.Second
)

// Options configures a Watcher.
type Options struct {
	Conn  *nats.Conn
	Blobs blob.Store
	// Topic finds a topic in the catalog. It returns connector.ErrPermanent if the topic does not exist.
	Topic func(ctx context.Context, namespace, name string) (jetstream.Topic, error)
	// ExternalSource returns how to poll a source that does not read a topic. If it is nil, no such source can be polled.
	ExternalSource func(ctx context.Context, uid, kind string, options []byte) (ExternalSource, error)
	// Graph returns the job graph of a pipeline that has just run in this process. For nil, the graph is read from Blobs.
	Graph func(uid string, digest catalog.Digest) *jobgraph.Graph
	// Streams returns all streams of the embedded JetStream in one call. If it is nil, each stream is queried individually.
	Streams func() (map[string]embednats.Stream, error)
	// Due yields the UIDs of the sleeping pipelines that must run although they have no new records. It can be nil.
	Due func(ctx context.Context, asleep func(uid string) bool) iter.Seq[string]
	// AwaitViews returns when a view that a pipeline reads has changed. It calls idle once if none has changed so far.
	AwaitViews func(ctx context.Context, uid string, idle func())
	Log        *slog.Logger
}

// Watcher notifies its owner when a sleeping pipeline has new input.
type Watcher struct {
	options Options
	heard   chan *nats.Msg
	looking chan struct{} // a semaphore for concurrent polls
	looks   sync.WaitGroup

	mu       sync.Mutex // guards what follows, and what they hold
	sleepers map[string]*sleeper
	topics   map[string]*topic // by stream
	round    time.Time         // the time of the next joint poll of the quiet topics
	subjects map[*nats.Subscription]*topic
	places   map[string]*place
	// wishes are the pending subscriptions, and beginners is the number of goroutines that process them.
	wishes    []wish
	beginners int
}

// sleeper is a sleeping pipeline with a subscription.
type sleeper struct {
	uid    string
	called func(news, blind bool)
	ctx    context.Context //nolint:containedctx // ends when nobody listens any more
	end    context.CancelFunc
	ends   map[*topic]uint64 // the end of each stream when it had no unread records
	places []*place
	views  bool // its views are being watched
}

// topic is a topic that a sleeping pipeline reads.
type topic struct {
	jetstream.Topic
	subjects []*nats.Subscription
	sleepers map[*sleeper]bool
	look     time.Time // the time of the next poll
	pause    time.Duration
}

// New returns a Watcher. Call Run to start it.
func New(o Options) *Watcher {
	return &Watcher{
		options: o, heard: make(chan *nats.Msg, 1024), looking: make(chan struct{}, atOnce),
		sleepers: map[string]*sleeper{}, topics: map[string]*topic{}, subjects: map[*nats.Subscription]*topic{}, places: map[string]*place{},
	}
}

// Listen subscribes for a pipeline and returns immediately. It invokes the callback after checking for unread records,
// and again when a record arrives. The callback's blind argument is true if an external source cannot be watched, in
// which case the pipeline must stay awake.
func (b *Watcher) Listen(l scheduler.Listen, called func(news, blind bool)) {
	s := &sleeper{uid: l.UID, called: called, ends: map[*topic]uint64{}}
	s.ctx, s.end = context.WithCancel(context.Background())
	b.mu.Lock()
	b.drop(b.sleepers[l.UID])
	b.sleepers[l.UID] = s
	b.mu.Unlock()
	b.queue(wish{s, l, firstRetry})
}

// wish is a pending subscription.
type wish struct {
	*sleeper
	scheduler.Listen
	retry time.Duration // the delay before the next attempt
}

// queue adds a pending subscription. Only a few are processed concurrently, because a new leader has thousands.
func (b *Watcher) queue(w wish) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wishes = append(b.wishes, w)
	if b.beginners < atOnce {
		b.beginners++
		go b.fulfil()
	}
}

// fulfil processes pending subscriptions until none is left.
func (b *Watcher) fulfil() {
	for {
		b.mu.Lock()
		if len(b.wishes) == 0 {
			b.wishes = nil
			b.beginners--
			b.mu.Unlock()
			return
		}
		w := b.wishes[0]
		b.wishes = b.wishes[1:]
		b.mu.Unlock()
		if w.ctx.Err() == nil {
			b.try(w)
		}
	}
}

// try subscribes for a pipeline and invokes its callback.
func (b *Watcher) try(w wish) {
	news, err := b.begin(w.sleeper, w.Listen)
	blind := (*blindError)(nil)
	switch {
	case w.ctx.Err() != nil:
	case errors.As(err, &blind):
		b.options.Log.Warn("cannot watch a source for new records; the pipeline will not scale to zero", "pipeline", w.UID, "error", err)
		w.called(true, true)
	case err == nil, errors.Is(err, connector.ErrPermanent), errors.Is(err, jetstream.ErrNoTopic), errors.Is(err, jetstream.ErrUnfit):
		w.called(news || err != nil, false) // the pipeline's tasks find and report the error
	default:
		b.options.Log.Warn("cannot check for new records while the pipeline is scaled to zero; retrying", "pipeline", w.UID, "error", err)
		time.AfterFunc(w.retry, func() { b.queue(wish{w.sleeper, w.Listen, min(2*w.retry, mostRetry)}) })
	}
}

// Hush cancels the subscription of one pipeline.
func (b *Watcher) Hush(uid string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drop(b.sleepers[uid])
}

// Clear cancels all subscriptions.
func (b *Watcher) Clear() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.sleepers {
		b.drop(s)
	}
}

// drop removes a sleeper, and the topics that no longer have any. The lock is held.
func (b *Watcher) drop(s *sleeper) {
	if s == nil {
		return
	}
	s.end()
	if b.sleepers[s.uid] == s {
		delete(b.sleepers, s.uid)
	}
	for _, p := range s.places {
		if delete(p.sleepers, s); len(p.sleepers) == 0 && p.users == 0 && !p.gone {
			p.gone = true
			delete(b.places, p.name)
			go func() { _ = p.Close() }() // it may take a while, and nothing was written
		}
	}
	s.places = nil
	for t := range s.ends {
		if delete(t.sleepers, s); len(t.sleepers) > 0 {
			continue
		}
		for _, sub := range t.subjects {
			delete(b.subjects, sub)
			_ = sub.Unsubscribe() // a subscription that has fired has already ended
		}
		if b.topics[t.Stream] == t {
			delete(b.topics, t.Stream)
		}
	}
}

// begin subscribes for a pipeline and checks for unread records.
func (b *Watcher) begin(s *sleeper, l scheduler.Listen) (news bool, err error) {
	stands, err := b.stands(s.ctx, l)
	if err != nil {
		return false, err
	}
	all := len(stands)
	if stands = slices.DeleteFunc(stands, func(at stand) bool { return at.view }); len(stands) < all && b.watchViews(s) {
		return true, nil
	}
	for _, at := range stands {
		if at.outside != nil {
			continue
		}
		if err := b.subscribe(s, at.topic); err != nil {
			return false, err
		}
	}
	ctx, cancel := context.WithTimeout(s.ctx, lookLimit)
	defer cancel()
	if err := b.options.Conn.FlushWithContext(ctx); err != nil { // the server delivers notifications from here on
		return false, err
	}
	for _, at := range stands {
		if at.outside != nil {
			continue
		}
		end, unread, err := b.unread(ctx, at)
		if err != nil || unread {
			return unread, err
		}
		b.mu.Lock()
		if t := b.topics[at.topic.Stream]; t != nil && t.sleepers[s] {
			s.ends[t] = min(end, s.ends[t]) // a topic may be read by several sources
		}
		b.mu.Unlock()
	}
	return b.attendAll(s, stands)
}

// unread returns the end of a source's stream, and reports whether the stream has unread records.
func (b *Watcher) unread(ctx context.Context, at stand) (end uint64, unread bool, err error) {
	if at.positions != nil {
		return jetstream.Unread(ctx, b.options.Conn, at.topic, at.positions)
	}
	end, err = jetstream.End(ctx, b.options.Conn, at.topic)
	return end, end > 0, err
}

// unknown is the end of a stream that has not been polled yet.
const unknown = ^uint64(0)

// subscribe adds a sleeper to a topic.
func (b *Watcher) subscribe(s *sleeper, of jetstream.Topic) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	t := b.topics[of.Stream]
	if t == nil {
		t = &topic{Topic: of, sleepers: map[*sleeper]bool{}}
		for _, subject := range of.Subjects() {
			sub, err := b.options.Conn.ChanSubscribe(subject, b.heard)
			if err == nil {
				err = sub.AutoUnsubscribe(1)
			}
			if err != nil {
				for _, sub := range t.subjects {
					delete(b.subjects, sub)
					_ = sub.Unsubscribe()
				}
				return err
			}
			t.subjects = append(t.subjects, sub)
			b.subjects[sub] = t
		}
		b.topics[of.Stream] = t
	}
	if !t.sleepers[s] {
		t.sleepers[s], s.ends[t] = true, unknown
	}
	t.look, t.pause = time.Now().Add(firstPause), firstPause // this one may have been missed
	return nil
}

// Run delivers notifications until ctx is canceled.
func (b *Watcher) Run(ctx context.Context) {
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	defer b.looks.Wait()
	defer b.Clear()
	if b.options.Due != nil {
		b.looks.Go(func() { b.watchProgress(ctx) })
	}
	for {
		select {
		case m := <-b.heard:
			b.mu.Lock()
			t := b.subjects[m.Sub]
			b.mu.Unlock()
			b.ring(t, func(uint64) bool { return true })
		case now := <-tick.C:
			b.askAll(ctx, now)
			for _, t := range b.moved(b.due(now)) {
				select {
				case b.looking <- struct{}{}:
				case <-ctx.Done():
					return
				}
				b.looks.Go(func() {
					defer func() { <-b.looking }()
					b.lookAt(ctx, t)
				})
			}
		case <-ctx.Done():
			return
		}
	}
}

// due returns the topics whose streams are due for a poll, and schedules their next poll.
func (b *Watcher) due(now time.Time) []*topic {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !now.Before(b.round) {
		b.round = now.Add(lastPause)
	}
	var list []*topic
	for _, t := range b.topics {
		if now.Before(t.look) {
			continue
		}
		if t.pause == firstPause {
			t.pause = nextPause
		} else {
			t.pause = lastPause
		}
		t.look = now.Add(t.pause)
		if t.pause == lastPause && b.options.Streams != nil {
			t.look = b.round
		}
		list = append(list, t)
	}
	return list
}

// moved removes the topics that, according to one bulk check of all streams, have no new records.
func (b *Watcher) moved(due []*topic) []*topic {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.options.Streams == nil || len(due) == 0 || len(due)*cheaper < len(b.topics) {
		return due
	}
	streams, err := b.options.Streams()
	if err != nil {
		return due
	}
	return slices.DeleteFunc(due, func(t *topic) bool {
		stream, there := streams[t.Stream]
		for s := range t.sleepers {
			if was := s.ends[t]; was != unknown && was != stream.Last {
				return false
			}
		}
		return there && t.Owns(stream.Metadata) || !there && t.Late // its first message creates the stream
	})
}

// lookAt polls a stream, and wakes the sleepers for which it has new records.
func (b *Watcher) lookAt(ctx context.Context, t *topic) {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	end, err := jetstream.End(ctx, b.options.Conn, t.Topic)
	switch {
	case err == nil:
		b.ring(t, func(was uint64) bool { return was != unknown && was != end })
	case errors.Is(err, jetstream.ErrNoTopic), errors.Is(err, jetstream.ErrUnfit):
		b.ring(t, func(uint64) bool { return true })
	}
}

// ring wakes and removes the sleepers of a topic for which news returns true.
func (b *Watcher) ring(t *topic, news func(was uint64) bool) {
	if t == nil {
		return
	}
	var woken []*sleeper
	b.mu.Lock()
	for s := range t.sleepers {
		if news(s.ends[t]) {
			woken = append(woken, s)
		}
	}
	for _, s := range woken {
		b.drop(s)
	}
	b.mu.Unlock()
	for _, s := range woken {
		s.called(true, false)
	}
}
