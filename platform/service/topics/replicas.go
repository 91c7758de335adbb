package topics

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Replica counts of a topic in a NATS cluster, and limits on checking them.
const (
	// MaxReplicas is NATS's limit.
	MaxReplicas = 5
	// manyReplicas is enough to survive the loss of any one server.
	manyReplicas = 3
	// lookEvery is how long the result of a replica check is cached.
	lookEvery = time.Minute
	// maxLooked limits the number of topics in that check, and lookLimit its duration.
	maxLooked = 1000
	lookLimit = time.Second
)

// Replicas returns the default number of replicas of a new topic: three, if NATS has that many
// servers.
func (s *Service) Replicas() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !jetstream.Clustered(s.options.Conn) || s.options.Clock().Sub(s.few) < lookEvery {
		return 1
	}
	return manyReplicas
}

func (s *Service) hasFew() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.few = s.options.Clock()
}

// remake recreates the lost stream of a topic. It uses one replica if there are too few servers for the original number.
func (s *Service) remake(ctx context.Context, t jetstream.Topic) error {
	err := jetstream.Create(ctx, s.options.Conn, t)
	if errors.Is(err, jetstream.ErrFewServers) && !s.options.AlwaysReplicate {
		s.options.Log.Warn("too few NATS servers are available; recreating the topic's stream with only one replica", "topic", catalog.Key(t.Namespace, t.Name), "reason", err)
		t.Replicas = 1
		err = jetstream.Create(ctx, s.options.Conn, t)
	}
	return err
}

// RestoreReplicas calls jetstream.RestoreReplicas for all topics.
func (s *Service) RestoreReplicas(ctx context.Context, shared ...string) (changed []string, err error) {
	var topics []jetstream.Topic
	for t := range s.options.Node.View().Topics("") {
		topics = append(topics, s.today(t))
	}
	return jetstream.RestoreReplicas(ctx, s.options.Conn, topics, shared...)
}

// Single returns the name of a topic with only one replica, or an empty string.
func (s *Service) Single(ctx context.Context) string {
	s.mu.Lock()
	name, since := s.single, s.options.Clock().Sub(s.looked)
	s.mu.Unlock()
	if since < lookEvery {
		return name
	}
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	name = s.findSingle(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.single, s.looked = name, s.options.Clock()
	return name
}

func (s *Service) findSingle(ctx context.Context) string {
	looked := 0
	for t := range s.options.Node.View().Topics("") {
		if looked++; looked > maxLooked || ctx.Err() != nil {
			return ""
		}
		if at, err := jetstream.Check(ctx, s.options.Conn, Convert(t)); err == nil && at.Replicas < 2 {
			return catalog.Key(t.Namespace, t.Name)
		}
	}
	return ""
}
