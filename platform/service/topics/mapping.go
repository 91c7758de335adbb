package topics

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// staleMappingTimeout limits the search for a leftover mapping, which a topic with one stream can do without.
const staleMappingTimeout = 2 * time.Second

// checkMapping rejects a new topic if an external NATS would lose or misroute the records of plain clients.
func (s *Service) checkMapping(ctx context.Context, c *catalog.CreateTopic) error {
	if _, exists := s.options.Node.View().Topic(c.Namespace, c.Name); exists || c.System != "" || s.options.CheckMapping == nil {
		return nil
	}
	t := jetstream.Topic{Namespace: c.Namespace, Name: c.Name, Partitions: c.Partitions, Streams: c.Streams}
	if !t.Sharded() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, staleMappingTimeout)
		defer cancel()
	}
	switch err := s.options.CheckMapping(ctx, t); {
	case errors.Is(err, jetstream.ErrMapping):
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "create topic %s: %w", c.Name, err), "%s", t.MappingHint())
	case errors.Is(err, jetstream.ErrOtherDomain):
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "create topic %s: %w", c.Name, err), "choose another name or namespace, or give each Weir cluster its own NATS account")
	case err != nil && t.Sharded():
		return fmt.Errorf("create topic %s: %w", c.Name, err)
	}
	return nil
}

// setMapping gives the embedded NATS the mapping that a topic requires, which is none if it has one stream.
func (s *Service) setMapping(t jetstream.Topic) error {
	if s.options.SetMapping == nil {
		return nil
	}
	m := t.Mapping()
	if !t.Sharded() {
		m.Destination = ""
	}
	return s.options.SetMapping(m.Source, m.Destination)
}

func (s *Service) removeMapping(t jetstream.Topic) error {
	t.Streams = 1
	return s.setMapping(t)
}

// createStreams creates the streams of a new topic, and routes plain clients to them.
func (s *Service) createStreams(ctx context.Context, t jetstream.Topic) error {
	if err := s.setMapping(t); err != nil {
		return err
	}
	if err := jetstream.Create(ctx, s.options.Conn, t); err != nil {
		return errors.Join(err, s.removeMapping(t))
	}
	if err := jetstream.SpreadLeaders(ctx, s.options.Conn, t); err != nil {
		s.options.Log.Warn("failed to distribute a topic's stream leaders evenly across the NATS servers", "topic", catalog.Key(t.Namespace, t.Name), "error", err)
	}
	return nil
}
