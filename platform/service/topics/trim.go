package topics

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// TrimRead deletes the messages of a system topic that precede the position of its only reader, and were stored before a time.
// It removes a maximum age from the topic, which would delete unread messages. It deletes nothing from another cluster's stream.
func (s *Service) TrimRead(ctx context.Context, t *catalog.Topic, at connector.Position, before time.Time) error {
	switch err := s.trimRead(ctx, t, at, before); {
	case err == nil, errors.Is(err, jetstream.ErrNotOwner):
		return nil
	default:
		return fmt.Errorf("trim topic %s: %w", t.Name, err)
	}
}

func (s *Service) trimRead(ctx context.Context, t *catalog.Topic, at connector.Position, before time.Time) error {
	if err := s.checkOwner(ctx); err != nil {
		return err
	}
	if t.Retention.MaxAgeMs != 0 {
		next := *t
		next.Retention.MaxAgeMs = 0
		if err := jetstream.SetLimits(ctx, s.options.Conn, Convert(&next)); err != nil { // first, so that a failure is retried
			return err
		}
		if _, err := s.options.Node.Propose(ctx, &catalog.SetTopicRetention{At: s.now(), Namespace: t.Namespace, Name: t.Name, Retention: next.Retention}); err != nil {
			return err
		}
	}
	return jetstream.TrimRead(ctx, s.options.Conn, s.today(t), at, before)
}
