package topics

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Stand looks for the stream of a topic that the catalog does not have yet.
func (s *Service) Stand(ctx context.Context, t *catalog.Topic) (jetstream.Standing, bool, error) {
	at, err := jetstream.Stand(ctx, s.options.Conn, Convert(t))
	if errors.Is(err, jetstream.ErrNoTopic) {
		return at, false, nil
	}
	return at, err == nil, err
}

// Ensure creates a topic's missing streams, and checks the existing ones. complete means that the
// archive of a tiered topic contains all of its records.
func (s *Service) Ensure(ctx context.Context, namespace, name string, complete bool) error {
	t, err := s.find("create the stream of", namespace, name)
	if err != nil {
		return err
	}
	topic := s.today(t)
	if topic.Tiering != nil {
		topic.Tiering.Complete = complete
	}
	for _, shard := range topic.Shards() {
		err := jetstream.Verify(ctx, s.options.Conn, shard)
		if errors.Is(err, jetstream.ErrNoTopic) {
			err = s.remake(ctx, shard)
		}
		if err != nil {
			return s.explainCreate(t, fmt.Errorf("topic %s: %w", t.Name, err))
		}
	}
	return s.setMapping(topic)
}

// Lost tells what reading on at the positions of all partitions would miss, by the rule of sources.
func (s *Service) Lost(ctx context.Context, t *catalog.Topic, at map[string]connector.Position) ([]*connector.DataLost, error) {
	return jetstream.Lost(ctx, s.options.Conn, Convert(t), at)
}
