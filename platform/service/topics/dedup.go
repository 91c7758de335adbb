package topics

import (
	"context"
	"errors"
	"fmt"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxIDBytes is the maximum size of a deduplication ID.
const MaxIDBytes = 256

// onceLimit is how long JetStream may take to store such a record.
const onceLimit = 10 * time.Second

// PublishOnce stores a record synchronously. With an ID, it deduplicates for as long as the stream
// retains the record, and reports a repeat as duplicate.
func (s *Service) PublishOnce(ctx context.Context, namespace, topic string, rec jetstream.Record, id string) (out Receipt, err error) {
	t, err := s.findForID(namespace, topic, id)
	if err != nil {
		return out, err
	}
	if err := jetstream.CheckRecord(s.options.Conn, rec); err != nil {
		return out, problem.Refuse(catalog.ErrTooLarge, "cannot publish to topic %s: %w", t.Name, err)
	}
	if id == "" {
		out.Position, err = s.PublishRecords(ctx, t, []jetstream.Record{rec})
		return out, err
	}
	if out, err = s.publishOnce(ctx, t, rec, id); err != nil {
		return out, err
	}
	return out, s.Acknowledge(ctx)
}

// PublishBatch stores records in order. With an ID, it stores them one at a time and skips those that an earlier call with
// the same ID and the same records has stored.
func (s *Service) PublishBatch(ctx context.Context, r *weirv1.PublishRequest, id string) (out Receipt, err error) {
	if id == "" {
		published, err := s.Publish(ctx, r)
		return Receipt{Position: published.GetPosition()}, err
	}
	t, err := s.findForID(r.GetNamespace(), r.GetTopic(), id)
	if err != nil {
		return out, err
	}
	records, err := s.checkRecords(t, r, true)
	if err != nil {
		return out, err
	}
	for i, rec := range records {
		one, err := s.publishOnce(ctx, t, rec, fmt.Sprintf("%s\x00%d", id, i))
		if err != nil {
			return out, err
		}
		out.Position, out.Duplicates = one.Position, out.Duplicates+one.Duplicates
	}
	return out, s.Acknowledge(ctx)
}

// findForID finds the topic of a request that can have a deduplication ID.
func (s *Service) findForID(namespace, topic, id string) (*catalog.Topic, error) {
	t, err := s.find("publish to", namespace, topic)
	if err == nil && len(id) > MaxIDBytes {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot publish to topic %s: the idempotency key is %d bytes long, but the limit is %d", t.Name, len(id), MaxIDBytes)
	}
	return t, err
}

func (s *Service) publishOnce(ctx context.Context, t *catalog.Topic, rec jetstream.Record, id string) (out Receipt, err error) {
	limit := onceLimit
	if t.Replicas > 1 {
		limit = jetstream.ElectionTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	duplicate := false
	err = s.Write(ctx, func(ctx context.Context) (err error) {
		duplicate, err = jetstream.PublishOnce(ctx, s.options.Conn, Convert(t), rec, id)
		return err
	})
	if s.noteWrite(t, err); errors.Is(err, jetstream.ErrFull) {
		return out, err
	}
	if err != nil {
		return out, fmt.Errorf("%w; retry with the same idempotency key", s.explain(err))
	}
	if out.Position = (Position{Topic: t.Name, Incarnation: t.Incarnation}).String(); duplicate {
		out.Duplicates = 1
	}
	return out, nil
}
