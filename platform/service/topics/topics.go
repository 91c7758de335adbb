// Package topics serves topics: it keeps the catalog's entries and their
// JetStream streams together, publishes, and reads for people. It must not know
// how pipelines run, nor how calls reach it.
package topics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of topics and of calls.
const (
	// MaxPartitions is the number of key groups: more partitions could not be read side by side.
	MaxPartitions = catalog.MaxPartitions
	// MaxPublishBytes bounds the keys, values and headers of one call.
	MaxPublishBytes = 8 << 20
	// MaxListed bounds a list of topics.
	MaxListed = 10000
	// recordSlack is kept free of the largest message for the frame that a record shares and for headers.
	recordSlack = 128 << 10
)

// Users names the pipelines that use a topic.
type Users struct {
	Readers, Writers []string
	Running          []string // those of them that run or are to run
	UpsertWriters    []string
	UpsertKeys       [][]string // of each of the UpsertWriters
}

// Options is what a service needs.
type Options struct {
	Node *raftmeta.Node
	Conn *nats.Conn
	// NATSURL is where plain NATS clients connect, without a login; empty: nowhere.
	NATSURL string
	// NATSTokens is set if the clients at NATSURL log in with Weir tokens.
	NATSTokens bool
	// AlwaysReplicate prevents the fallback to one replica while too few NATS servers are available.
	AlwaysReplicate bool
	// Trouble says why streams refuse messages; empty, or nil: they do not.
	Trouble func() string
	// DiskFull reports whether full disks keep the embedded NATS from storing records. It can be nil.
	DiskFull func() bool
	// Sync waits until the changes to streams are durable. It can be nil.
	Sync func(context.Context) error
	// Acknowledge waits until the messages that Conn has published can be confirmed to a client. It can be nil.
	Acknowledge func(context.Context) error
	// SyncDelay is the age at which a message is durable if Sync cannot make it so.
	SyncDelay time.Duration
	// PurgePoint is jetstream.ArchiverOptions.PurgePoint.
	PurgePoint func(stream string, wanted uint64) (uint64, error)
	// HasFiles reports whether the embedded NATS server has records of a stream, even if it has not opened them. It can be nil.
	HasFiles func(stream string) bool
	// DeleteObject removes an object of a tiered topic.
	DeleteObject func(ctx context.Context, name string) error
	// CheckOwner returns an error if the catalog is a copy that must not delete streams. It can be nil.
	CheckOwner func(context.Context) error
	// Owner identifies the streams of this cluster. The default is the cluster ID.
	Owner func() Owner
	// SetMapping changes a subject mapping of the embedded NATS, and CheckMapping tests one of an external NATS. Either
	// can be nil.
	SetMapping   func(source, destination string) error
	CheckMapping func(context.Context, jetstream.Topic) error
	Log          *slog.Logger
	Clock        func() time.Time
}

// Service serves topics.
type Service struct {
	options Options
	users   func(ctx context.Context, namespace, topic string) (Users, error)

	rejection lastRejection
	archivers sync.Map // from the archive's directory to *archiver

	mu         sync.Mutex // guards what follows
	publishers map[string]*shared
	closed     bool
	few        time.Time // when the log had too few servers for several copies
	single     string    // see Single
	looked     time.Time // when that was found out
}

// New makes a service. Close ends it.
func New(o Options) *Service {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	none := func(context.Context, string, string) (Users, error) { return Users{}, nil }
	return &Service{options: o, users: none, publishers: map[string]*shared{}}
}

// SetUsers says who knows which pipelines use a topic, before the first call.
func (s *Service) SetUsers(f func(ctx context.Context, namespace, topic string) (Users, error)) {
	s.users = f
}

// Convert makes what the connector knows of a topic out of the catalog's entry.
func Convert(t *catalog.Topic) jetstream.Topic {
	frameBytes := 0
	if t.System == SystemReplies { // callers wait for them
		frameBytes = jetstream.MaxFrameBytes
	}
	var begins *jetstream.Beginning
	if b := t.Begins; b != nil {
		begins = &jetstream.Beginning{Topic: b.Topic, Stream: b.Stream, Incarnation: b.Incarnation, After: b.After}
	}
	return jetstream.Topic{
		Begins: begins, FrameBytes: frameBytes, Late: t.System == SystemDeadLetters,
		Namespace: t.Namespace, Name: t.Name, Partitions: t.Partitions, Layout: jetstream.Layout(t.Layout),
		Stream: t.Stream, Subject: t.Subject, Incarnation: t.Incarnation, Replicas: t.Replicas, Streams: t.Streams,
		MaxAge:   time.Duration(t.Retention.MaxAgeMs) * time.Millisecond,
		MaxBytes: t.Retention.MaxBytes, MaxMessages: t.Retention.MaxMessages, Tiering: convertTiering(t.Tiering),
	}
}

// Topic finds a topic.
func (s *Service) Topic(namespace, name string) (jetstream.Topic, bool) {
	t, ok := s.options.Node.View().Topic(Namespace(namespace), name)
	if !ok {
		return jetstream.Topic{}, false
	}
	topic := Convert(t)
	topic.Owner = s.options.Node.View().Settings.ClusterID
	return topic, true
}

// Names lists the topics of a namespace that people made.
func (s *Service) Names(namespace string) []string {
	var out []string
	for t := range s.options.Node.View().Topics(Namespace(namespace)) {
		if t.System == "" {
			out = append(out, t.Name)
		}
	}
	return out
}

// Namespace is the namespace that a request means: nothing is the default one.
func Namespace(name string) string {
	if name == "" {
		return catalog.DefaultNamespace
	}
	return name
}

func (s *Service) find(what, namespace, name string) (*catalog.Topic, error) {
	t, ok := s.options.Node.View().Topic(Namespace(namespace), name)
	if !ok {
		return nil, problem.Hint(fmt.Errorf("%s topic %q: no such topic in namespace %s: %w", what, name, Namespace(namespace), catalog.ErrNotFound),
			"list topics with weir topic list, or create one with weir topic create")
	}
	return t, nil
}

func (s *Service) now() int64 { return s.options.Clock().UnixMicro() }

// List gives a namespace's topics by name.
func (s *Service) List(ctx context.Context, r *weirv1.ListTopicsRequest) (*weirv1.ListTopicsResponse, error) {
	out := &weirv1.ListTopicsResponse{}
	for t := range s.options.Node.View().Topics(Namespace(r.GetNamespace())) {
		if len(out.Topics) == MaxListed {
			return nil, problem.Refuse(catalog.ErrTooLarge, "cannot list topics: namespace %s exceeds the listing limit of %d topics; use several namespaces", Namespace(r.GetNamespace()), MaxListed)
		}
		out.Topics = append(out.Topics, message(t))
	}
	if r.GetSizes() {
		s.addSizes(ctx, out.GetTopics())
	}
	return out, nil
}

// Get tells how a topic stands.
func (s *Service) Get(ctx context.Context, r *weirv1.GetTopicRequest) (*weirv1.GetTopicResponse, error) {
	t, err := s.find("get", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	topic := Convert(t)
	info, err := jetstream.Describe(ctx, s.options.Conn, topic)
	if err != nil {
		return nil, fmt.Errorf("get topic %s: %w", t.Name, s.explain(err))
	}
	users, err := s.users(ctx, t.Namespace, t.Name)
	if err != nil {
		return nil, fmt.Errorf("cannot find the pipelines that use topic %s: %w", t.Name, err)
	}
	out := &weirv1.GetTopicResponse{
		Topic: message(t), Messages: info.Messages, Bytes: info.Bytes, FirstSequence: info.FirstSequence, LastSequence: info.LastSequence,
		ReadBy: users.Readers, WrittenBy: users.Writers, Replicas: uint32(info.Replicas), ArchivedMessages: info.ArchivedMessages, ArchivedBytes: info.ArchivedBytes,
	}
	if s.options.NATSURL != "" {
		out.PublishExample = topic.PublishExample(s.options.NATSURL)
		out.ConsumeExamples = topic.ConsumeExamples(s.options.NATSURL, jsdomain.Of(s.options.Conn))
		if caller := auth.From(ctx); s.options.NATSTokens && caller.ID != auth.Loopback {
			login := ` --token "$WEIR_TOKEN" --inbox-prefix _INBOX.` + caller.ID
			out.PublishExample += login
			for i := range out.ConsumeExamples {
				out.ConsumeExamples[i] += login
			}
		} else if !s.options.NATSTokens && s.options.Conn.AuthRequired() {
			out.PublishExample += "  # add your credentials: --creds FILE, or --user and --password"
		}
	}
	if topic.Sharded() {
		out.SubjectMapping = topic.Mapping().String()
	}
	for _, one := range info.Streams {
		out.Streams = append(out.Streams, &weirv1.StreamInfo{
			Name: one.Name, Leader: one.Leader, Messages: one.Messages, Bytes: one.Bytes, FirstSequence: one.FirstSequence, LastSequence: one.LastSequence,
		})
	}
	for _, p := range info.Partitions {
		out.Partitions = append(out.Partitions, &weirv1.PartitionInfo{Partition: uint32(p.Partition), Messages: p.Messages, LastSequence: p.LastSequence})
	}
	return out, nil
}

// explain adds the way out to what a stream's absence or shape refuses.
func (s *Service) explain(err error) error {
	switch {
	case errors.Is(err, jetstream.ErrNoTopic):
		return problem.Hint(err, "the topic's stream was deleted outside of Weir; restart the server, or the leading controller, to create an empty stream; a tiered topic keeps its history")
	case errors.Is(err, jetstream.ErrLocalFull):
		return problem.Hint(err, "run weir doctor to check the object store, or raise the limit with weir topic set NAME --local-bytes SIZE")
	case errors.Is(err, jetstream.ErrFull):
		return problem.Hint(err, "run weir doctor to see storage usage and limits, then lower the retention of some topics (weir topic set NAME --max-age "+
			"or --max-bytes), free up disk space, or raise --nats-max-bytes")
	case errors.Is(err, jetstream.ErrSequence):
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "%w", err), "read from the start or the end of the topic")
	case errors.Is(err, jetstream.ErrUnfit):
		return problem.Hint(err, "the topic's stream was modified outside Weir; run weir doctor for details")
	}
	return err
}

// Log is where the service says what nobody waits for.
func (s *Service) Log() *slog.Logger { return s.options.Log }

// Conn is the connection that topics are reached by.
func (s *Service) Conn() *nats.Conn { return s.options.Conn }
