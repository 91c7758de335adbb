package topics

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxIDBytes is the maximum size of a deduplication ID.
const MaxIDBytes = 256

// onceLimit is how long the log may take for such a record.
const onceLimit = 10 * time.Second

// PublishOnce stores a record synchronously. With an ID, it deduplicates for as long as the topic
// retains the record, and reports a repeat as duplicate.
func (s *Service) PublishOnce(ctx context.Context, namespace, topic string, rec jetstream.Record, id string) (duplicate bool, err error) {
	t, err := s.find("publish to", namespace, topic)
	if err != nil {
		return false, err
	}
	if len(id) > MaxIDBytes {
		return false, problem.Refuse(catalog.ErrInvalid, "publish to topic %s: the idempotency key has %d bytes (the limit is %d)", t.Name, len(id), MaxIDBytes)
	}
	if err := jetstream.CheckRecord(s.options.Conn, rec); err != nil {
		return false, problem.Refuse(catalog.ErrTooLarge, "publish to topic %s: %w", t.Name, err)
	}
	if id == "" {
		return false, s.PublishRecords(ctx, t, []jetstream.Record{rec})
	}
	limit := onceLimit
	if t.Replicas > 1 {
		limit = jetstream.ElectionTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if duplicate, err = jetstream.PublishOnce(ctx, s.options.Conn, Convert(t), rec, id); err != nil {
		return false, fmt.Errorf("%w; retry with the same idempotency key", s.explain(err))
	}
	return duplicate, nil
}
