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

// existingRecordsTimeout limits a check that only produces a warning.
const existingRecordsTimeout = 2 * time.Second

// Owner identifies the streams of a cluster.
type Owner struct {
	ID       string // marks new streams
	FormerID string // may mark older ones
	// CopiedAt is set if the catalog is a copy. The topics that were created earlier also exist in the original.
	CopiedAt time.Time
}

// existingRecords returns a warning if the streams of a topic that is about to be created already contain records. The
// creation attaches such streams if they match the topic.
func (s *Service) existingRecords(ctx context.Context, c *catalog.CreateTopic) []string {
	ctx, cancel := context.WithTimeout(ctx, existingRecordsTimeout)
	defer cancel()
	stream := jetstream.StreamName(c.Namespace, c.Name)
	topic := Convert(&catalog.Topic{Namespace: c.Namespace, Name: c.Name, Partitions: c.Partitions, Layout: c.Layout, Streams: c.Streams, Stream: stream})
	if jetstream.CheckName(c.Name) != nil {
		return nil
	}
	standing, err := jetstream.Stand(ctx, s.options.Conn, topic)
	if err != nil || standing.Messages == 0 {
		return nil
	}
	return []string{fmt.Sprintf("topic %s is not empty: it uses the existing stream %s, whose last message is from %s; the stream was created by another cluster, "+
		"or before this data directory was restored from an older copy", c.Name, stream, time.Unix(0, standing.LastStored).UTC().Format(time.RFC3339))}
}

// ClaimStreams makes this cluster the owner of its topics' streams that have no owner, and with takeover of all of them.
func (s *Service) ClaimStreams(ctx context.Context, takeover bool) error {
	var errs []error
	for t := range s.options.Node.View().Topics("") {
		errs = append(errs, jetstream.Claim(ctx, s.options.Conn, s.today(t), takeover))
	}
	return errors.Join(errs...)
}

// deleteStreams deletes the streams of a topic, except for those that this cluster does not own, such as the streams that
// a restored backup has attached. It returns a warning about these.
func (s *Service) deleteStreams(ctx context.Context, t *catalog.Topic) (warnings []string, err error) {
	if err := s.checkOwner(ctx); err != nil {
		return nil, err
	}
	topic := s.today(t)
	if err := s.removeMapping(topic); err != nil {
		return nil, err
	}
	for _, shard := range topic.Shards() {
		switch err := jetstream.Delete(ctx, s.options.Conn, shard); {
		case errors.Is(err, jetstream.ErrNotOwner):
			s.options.Log.Warn("kept the stream of a deleted topic", "topic", catalog.Key(t.Namespace, t.Name), "reason", err)
			warnings = append(warnings, "stream "+shard.Stream+" was kept, because it belongs to another cluster or topic; if nothing uses it, run: nats stream rm "+shard.Stream)
		case err != nil:
			return nil, err
		}
	}
	for stream := range topic.Shards() { // a delayed purge must not reach a new topic with the same name
		if a := s.archiver(t, stream); a != nil {
			a.close()
		}
	}
	return warnings, s.sync(ctx)
}

// checkMayTrim rejects retention limits that could delete the records of another cluster's stream.
func (s *Service) checkMayTrim(ctx context.Context, t *catalog.Topic) error {
	if t.Retention == (catalog.Retention{}) && t.Tiering == nil {
		return nil
	}
	if err := s.checkOwner(ctx); err != nil {
		return err
	}
	err := jetstream.CheckMayLimit(ctx, s.options.Conn, s.today(t))
	if errors.Is(err, jetstream.ErrNotOwner) {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "cannot reduce the retention of topic %s: %w", t.Name, err),
			"change the retention in that cluster; if it is permanently gone, run weir store claim --takeover")
	}
	return s.explain(err)
}

// sync waits until the changes to streams are as durable as the catalog's entries for them.
func (s *Service) sync(ctx context.Context) error {
	if s.options.Sync == nil {
		return nil
	}
	return s.options.Sync(ctx)
}

func (s *Service) checkOwner(ctx context.Context) error {
	if s.options.CheckOwner == nil {
		return nil
	}
	return s.options.CheckOwner(ctx)
}
