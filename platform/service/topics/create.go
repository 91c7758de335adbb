package topics

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// undoLimit bounds taking an entry back whose stream cannot be made.
const undoLimit = 5 * time.Second

var layouts = map[weirv1.Layout]catalog.Layout{
	weirv1.Layout_LAYOUT_UNSPECIFIED: catalog.LayoutFrames,
	weirv1.Layout_LAYOUT_FRAMES:      catalog.LayoutFrames,
	weirv1.Layout_LAYOUT_RECORDS:     catalog.LayoutRecords,
}

func message(t *catalog.Topic) *weirv1.Topic {
	layout := weirv1.Layout_LAYOUT_FRAMES
	if t.Layout == catalog.LayoutRecords {
		layout = weirv1.Layout_LAYOUT_RECORDS
	}
	return &weirv1.Topic{
		Namespace: t.Namespace, Name: t.Name, Partitions: uint32(t.Partitions), Layout: layout, Stream: t.Stream, Incarnation: t.Incarnation,
		Created: timestamppb.New(time.UnixMicro(t.Created)), MaxAgeMs: uint64(t.Retention.MaxAgeMs), MaxBytes: uint64(t.Retention.MaxBytes), System: t.System,
		Streams: uint32(max(t.Streams, 1)), Tiering: tieringMessage(t.Tiering),
	}
}

// Entry validates a request, and returns the command that enters its topic into the catalog.
func Entry(r *weirv1.CreateTopicRequest) (*catalog.CreateTopic, error) {
	if err := jetstream.CheckName(r.GetName()); err != nil {
		return nil, problem.Refuse(catalog.ErrInvalid, "%w", err)
	}
	layout, ok := layouts[r.GetLayout()]
	switch {
	case !ok:
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot create topic %s: invalid layout %d; use frames or records", r.GetName(), r.GetLayout())
	case r.GetPartitions() > MaxPartitions:
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot create topic %s: invalid partition count %d; use 1 to %d", r.GetName(), r.GetPartitions(), MaxPartitions)
	case r.GetReplicas() > MaxReplicas:
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot create topic %s: invalid replica count %d; use 1 to %d", r.GetName(), r.GetReplicas(), MaxReplicas)
	}
	if err := checkLimits("create", r.GetName(), r.GetMaxAgeMs(), r.GetMaxBytes()); err != nil {
		return nil, err
	}
	partitions := int(r.GetPartitions())
	if partitions == 0 {
		partitions = jetstream.DefaultPartitions
	}
	if most := min(partitions, jetstream.MaxStreams); r.GetStreams() > uint32(most) {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot create topic %s: invalid stream count %d for %d partitions; the count must be between 1 and %d", r.GetName(), r.GetStreams(), partitions, most)
	}
	c := catalog.CreateTopic{
		Namespace: Namespace(r.GetNamespace()), Name: r.GetName(), Partitions: partitions, Layout: layout, Replicas: int(r.GetReplicas()),
		Retention: catalog.Retention{MaxAgeMs: int64(r.GetMaxAgeMs()), MaxBytes: int64(r.GetMaxBytes())},
	}
	if r.GetStreams() > 1 { // the catalog stores one stream as 0
		c.Streams = int(r.GetStreams())
	}
	var err error
	c.Stream = jetstream.StreamName(c.Namespace, c.Name)
	c.Tiering, err = requestedTiering(&catalog.Topic{Name: c.Name, Partitions: partitions, Streams: c.Streams}, r.GetTiering())
	return &c, err
}

// Create makes a topic: its entry, then its stream.
func (s *Service) Create(ctx context.Context, r *weirv1.CreateTopicRequest) (*weirv1.CreateTopicResponse, error) {
	c, err := Entry(r)
	if err != nil {
		return nil, err
	}
	warnings := append(s.existingRecords(ctx, c), s.tieringWarnings(c.Tiering)...)
	t, err := s.create(ctx, *c)
	if err != nil {
		return nil, err
	}
	for _, warning := range warnings {
		s.options.Log.Warn(warning)
	}
	return &weirv1.CreateTopicResponse{Topic: message(t), Warnings: warnings}, nil
}

// minAgeMs is the shortest retention that JetStream accepts.
const minAgeMs = 100

// checkLimits refuses what is no duration or size.
func checkLimits(what, name string, ageMs, bytes uint64) error {
	switch {
	case ageMs > 0 && ageMs < minAgeMs:
		return problem.Refuse(catalog.ErrInvalid, "%s topic %s: invalid maximum age of %d ms; use at least %d, or 0 for no limit", what, name, ageMs, minAgeMs)
	case ageMs > math.MaxInt64/uint64(time.Millisecond):
		return problem.Refuse(catalog.ErrInvalid, "%s topic %s: invalid maximum age of %d ms; use at most %d, or 0 for no limit", what, name, ageMs, math.MaxInt64/int64(time.Millisecond))
	case bytes > math.MaxInt64:
		return problem.Refuse(catalog.ErrInvalid, "%s topic %s: invalid maximum size of %d bytes; use at most %d, or 0 for no limit", what, name, bytes, int64(math.MaxInt64))
	}
	return nil
}

// Why topics exist that Weir itself makes.
const (
	SystemDeadLetters = "dead_letter"
	// SystemMessages is of the messages that come to stateful functions through the
	// API, SystemReplies of the answers to calls.
	SystemMessages = "function_messages"
	SystemReplies  = "function_replies"
	// SystemBeginning is of what other topics begin with.
	SystemBeginning = "beginning"
)

// DeduplicationWindow is how long a topic of messages knows an idempotency key.
const DeduplicationWindow = jetstream.DuplicateWindow

// CreateSystem makes a topic that Weir itself needs, say for dead letters, if it is not there.
func (s *Service) CreateSystem(ctx context.Context, namespace, name, why string, keep catalog.Retention) (*catalog.Topic, error) {
	if t, ok := s.options.Node.View().Topic(namespace, name); ok {
		return t, nil
	}
	c := systemTopic(namespace, name, why, keep)
	t, err := s.create(ctx, c)
	if errors.Is(err, jetstream.ErrFull) && keep.MaxBytes > 0 { // NATS sets that much aside, and has it no more
		c.Retention.MaxBytes = 0
		t, err = s.create(ctx, c)
	} else if errors.Is(err, jetstream.ErrSizeRequired) {
		c.Retention.MaxBytes = jetstream.RequiredSystemBytes
		t, err = s.create(ctx, c)
	}
	if errors.Is(err, catalog.ErrExists) { // somebody else was quicker
		if t, ok := s.options.Node.View().Topic(namespace, name); ok {
			return t, nil
		}
	}
	return t, err
}

func systemTopic(namespace, name, why string, keep catalog.Retention) catalog.CreateTopic {
	return catalog.CreateTopic{Namespace: namespace, Name: name, Partitions: 1, Layout: catalog.LayoutFrames, System: why, Retention: keep}
}

// SystemEntry gives the command that is all of CreateSystem for a topic which gets its stream with its
// first record, so that it can share an entry with what needs the topic; nil: call CreateSystem.
func (s *Service) SystemEntry(namespace, name, why string, keep catalog.Retention) catalog.Command {
	c := systemTopic(namespace, name, why, keep)
	_, there := s.options.Node.View().Topic(namespace, name)
	if late := s.today(&catalog.Topic{Namespace: namespace, Name: name, System: why}).Late; there || !late || jetstream.CheckName(name) != nil {
		return nil
	}
	c.At, c.Stream, c.Replicas = s.now(), jetstream.StreamName(namespace, name), s.Replicas()
	return &c
}

// CreateBeginning makes a topic for what another one is to begin with.
func (s *Service) CreateBeginning(ctx context.Context, of *catalog.Topic, name string) (*catalog.Topic, error) {
	return s.create(ctx, catalog.CreateTopic{
		Namespace: of.Namespace, Name: name, Partitions: of.Partitions, Layout: of.Layout, Replicas: of.Replicas, Retention: of.Retention, System: SystemBeginning,
		Tiering: similarTiering(of.Tiering),
	})
}

// create makes a topic, with as many copies as the log has servers for if nobody says.
func (s *Service) create(ctx context.Context, c catalog.CreateTopic) (*catalog.Topic, error) {
	if err := jetstream.CheckName(c.Name); err != nil {
		return nil, problem.Refuse(catalog.ErrInvalid, "%w", err)
	}
	if err := s.checkMapping(ctx, &c); err != nil {
		return nil, err
	}
	if c.Replicas > 0 {
		return s.enter(ctx, c)
	}
	c.Replicas = s.Replicas()
	t, err := s.enter(ctx, c)
	if errors.Is(err, jetstream.ErrFewServers) && !s.options.AlwaysReplicate {
		s.hasFew()
		c.Replicas = 1
		return s.enter(ctx, c)
	}
	return t, err
}

// enter makes a topic's entry, then its stream.
func (s *Service) enter(ctx context.Context, c catalog.CreateTopic) (*catalog.Topic, error) {
	c.At, c.Stream = s.now(), jetstream.StreamName(c.Namespace, c.Name)
	if _, err := s.options.Node.Propose(ctx, &c); err != nil {
		return nil, err
	}
	t, ok := s.options.Node.View().Topic(c.Namespace, c.Name)
	if !ok {
		return nil, fmt.Errorf("cannot create topic %s: the topic was deleted concurrently: %w", c.Name, catalog.ErrConflict)
	}
	topic := s.today(t)
	if topic.Late {
		return t, nil
	}
	if err := s.createStreams(ctx, topic); err != nil {
		return nil, errors.Join(s.explainCreate(t, err), s.takeBack(t))
	}
	return t, s.sync(ctx)
}

// today returns a topic together with the owner of its streams.
func (s *Service) today(t *catalog.Topic) jetstream.Topic {
	topic := Convert(t)
	if topic.Owner = s.options.Node.View().Settings.ClusterID; s.options.Owner != nil {
		o := s.options.Owner()
		topic.Owner, topic.FormerOwner, topic.Inherited = o.ID, o.FormerID, time.UnixMicro(t.Created).Before(o.CopiedAt)
	}
	return topic
}

func (s *Service) explainCreate(t *catalog.Topic, err error) error {
	if errors.Is(err, jetstream.ErrTopicExists) && t.Streams > 1 {
		return problem.Hint(err, "the existing stream does not belong to this topic; back up its contents, then remove it with nats stream rm")
	}
	if errors.Is(err, jetstream.ErrTopicExists) {
		return problem.Hint(err, "stream %s does not belong to this topic; back up its contents, then run: nats stream rm %s", t.Stream, t.Stream)
	}
	if errors.Is(err, jetstream.ErrFull) {
		return s.explain(err)
	}
	if errors.Is(err, jetstream.ErrFewServers) {
		return problem.Hint(fmt.Errorf("%w: %w", err, catalog.ErrInvalid), "use fewer replicas (--replicas 1, or omit the flag), or add servers to the NATS cluster")
	}
	return err
}

// takeBack removes an entry whose stream cannot be made, also when the caller has gone.
func (s *Service) takeBack(t *catalog.Topic) error {
	ctx, cancel := context.WithTimeout(context.Background(), undoLimit)
	defer cancel()
	_, err := s.options.Node.Propose(ctx, &catalog.DeleteTopic{At: s.now(), Namespace: t.Namespace, Name: t.Name, Incarnation: t.Incarnation})
	if err == nil || errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrStale) {
		return nil
	}
	return fmt.Errorf("cannot roll back the creation of topic %s: %w", t.Name, err)
}

// Delete removes a topic that no running pipeline uses: its stream, then its
// entry. After a crash between the two it can be deleted again.
func (s *Service) Delete(ctx context.Context, r *weirv1.DeleteTopicRequest) (*weirv1.DeleteTopicResponse, error) {
	if s.options.Node.Leads() { // a leader that resumes after a pause may not know the topic's current users
		if err := s.options.Node.Barrier(ctx); err != nil {
			return nil, err
		}
	}
	t, err := s.find("delete", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	users, err := s.users(ctx, t.Namespace, t.Name)
	if err != nil {
		return nil, fmt.Errorf("cannot delete topic %s: cannot find the pipelines that use the topic: %w", t.Name, err)
	}
	for other := range s.options.Node.View().Topics(t.Namespace) {
		if b := other.Begins; b != nil && b.Incarnation == t.Incarnation {
			return nil, problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot delete topic %s: it stores the backfilled records of topic %s", t.Name, other.Name), "the backfill topic is deleted automatically when you delete the original topic")
		}
	}
	if len(users.Running) > 0 {
		names := strings.Join(users.Running, ", ")
		return nil, problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot delete topic %s: it is used by running pipeline %s", t.Name, names), "stop the pipeline first: weir pipeline stop %s", users.Running[0])
	}
	if !s.options.Node.Leads() {
		// Asked before the stream is gone: a follower could not delete the entry.
		if _, err := s.options.Node.Propose(ctx, &catalog.SetTopicRetention{At: s.now(), Namespace: t.Namespace, Name: t.Name, Retention: t.Retention}); err != nil {
			return nil, err
		}
	}
	s.forget(t)
	warnings, err := s.deleteStreams(ctx, t)
	if err != nil {
		return nil, err
	}
	_, err = s.options.Node.Propose(ctx, &catalog.DeleteTopic{At: s.now(), Namespace: t.Namespace, Name: t.Name, Incarnation: t.Incarnation})
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return nil, err
	}
	return &weirv1.DeleteTopicResponse{Warnings: warnings}, nil
}

// Reconcile makes the streams that a crash between entry and stream left out.
// It is called when the server starts.
func (s *Service) Reconcile(ctx context.Context) error {
	var (
		mu     sync.Mutex // guards errs
		errs   []error
		looks  sync.WaitGroup
		places = make(chan struct{}, reconcileAtOnce)
	)
	for t := range s.options.Node.View().Topics("") {
		topic := s.today(t)
		if topic.Late && !s.hasFiles(topic) {
			continue // whoever needs its stream makes it
		}
		places <- struct{}{}
		looks.Go(func() {
			defer func() { <-places }()
			if err := s.reconcile(ctx, topic); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, fmt.Errorf("cannot reconcile topic %s: %w", catalog.Key(t.Namespace, t.Name), err))
			}
		})
	}
	looks.Wait()
	return errors.Join(errs...)
}

// reconcileAtOnce is how many streams are looked at beside each other: of a thousand each would wait for an answer.
const reconcileAtOnce = 32

func (s *Service) reconcile(ctx context.Context, t jetstream.Topic) error {
	err := s.setMapping(t)
	for _, shard := range t.Shards() {
		err = errors.Join(err, s.reconcileShard(ctx, shard))
	}
	return err
}

func (s *Service) hasFiles(t jetstream.Topic) bool {
	return s.options.HasFiles != nil && s.options.HasFiles(t.Stream)
}

func (s *Service) reconcileShard(ctx context.Context, t jetstream.Topic) error {
	t.Late = false // its stream is expected to exist
	err := jetstream.Verify(ctx, s.options.Conn, t)
	if errors.Is(err, jetstream.ErrNoTopic) {
		warning := "a topic's stream is missing; creating an empty stream"
		if s.hasFiles(t) {
			warning = "a topic's stream has lost its configuration; restoring it from the catalog"
		}
		s.options.Log.Warn(warning, "topic", catalog.Key(t.Namespace, t.Name), "stream", t.Stream)
		return s.remake(ctx, t)
	}
	if err == nil && s.options.Node.View().Settings.Upgraded() {
		err = jetstream.Claim(ctx, s.options.Conn, t, false)
	}
	if err != nil {
		return err
	}
	return jetstream.Renew(ctx, s.options.Conn, t)
}
