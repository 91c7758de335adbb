package nats

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// A search reads ranges of sequence numbers from the end of the stream. Each is searchGrowth times as long as the one before.
	firstSearchRange = 256
	searchGrowth     = 8
	searchBatch      = 1000 // messages per request
	// searchTimeout limits the creation of a consumer and its idle time. It is shorter than the caller's timeout, because a
	// missing permission shows only as a timeout.
	searchTimeout = 3 * time.Second
)

var errSearchInterrupted = errors.New("messages were dropped while the stream was searched for the sink's last output")

// markSearch finds a writer's newest message among those of other publishers. After an error, run continues where it stopped.
type markSearch struct {
	stream, pattern, writer string

	first, last uint64 // the current range
	next        uint64 // the first unread sequence number in it
	checkpoint  uint64 // of the writer's newest message so far, or 0
	denied      bool   // the sink cannot create consumers
}

// run searches until it has found a message or reached the stream's oldest sequence number.
func (s *markSearch) run(ctx context.Context, c *client, oldest uint64) error {
	for {
		if !s.denied {
			err := s.consumeRange(ctx, c.js)
			if s.denied = err != nil && (errors.Is(c.cause(err), connector.ErrPermanent) || errors.Is(err, jetstream.ErrMaximumConsumersLimit)); s.denied {
				c.close() // forgets the permission error
				err = c.open()
			}
			if err != nil {
				return err
			}
		}
		if err := s.requestRange(ctx, c); err != nil || s.checkpoint != 0 || s.first <= max(oldest, 1) {
			return err
		}
		s.moveBefore(s.first, searchGrowth*(s.last-s.first+1))
	}
}

// requestRange reads the rest of the range with one request per message, which every exactly-once sink is allowed to send.
func (s *markSearch) requestRange(ctx context.Context, c *client) error {
	for s.next <= s.last {
		m, err := c.get(ctx, s.stream, selector{Sequence: s.next, Next: s.pattern})
		if err != nil || m.sequence == 0 {
			return err
		}
		s.note(&m)
	}
	return nil
}

func (s *markSearch) note(m *message) {
	if checkpoint, _, ours := m.origin(s.writer); ours {
		s.checkpoint = checkpoint
	}
	s.next = m.sequence + 1
}

// moveBefore selects the range that precedes a sequence number.
func (s *markSearch) moveBefore(end, length uint64) {
	s.first, s.last = end-min(length, end-1), end-1
	s.next = s.first
}

func (s *markSearch) consumeRange(ctx context.Context, js jetstream.JetStream) error {
	if s.next > s.last {
		return nil
	}
	creation, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	c, err := js.CreateConsumer(creation, s.stream, jetstream.ConsumerConfig{
		FilterSubject: s.pattern, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: s.next, HeadersOnly: true,
		AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, Replicas: 1, InactiveThreshold: searchTimeout,
	})
	if err != nil {
		return err
	}
	for received := uint64(0); s.next <= s.last; {
		before := received
		batch, err := c.FetchNoWait(searchBatch)
		if err != nil {
			return err
		}
		for m := range batch.Messages() {
			at, err := m.Metadata()
			if received++; err != nil || at.Sequence.Consumer != received {
				return errSearchInterrupted
			}
			s.note(&message{header: m.Headers(), sequence: at.Sequence.Stream})
		}
		if err := errors.Join(batch.Error(), ctx.Err()); err != nil {
			return err
		}
		if received > before {
			continue
		}
		switch info, err := c.Info(ctx); {
		case err != nil:
			return err
		case info.Delivered.Consumer != received:
			return errSearchInterrupted
		case info.NumPending == 0:
			s.next = s.last + 1
		}
	}
	return nil
}
