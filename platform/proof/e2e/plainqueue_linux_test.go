package e2e

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// plainQueue is a stream of a plain NATS client, with a durable consumer that requests a confirmation for each acknowledgement.
type plainQueue struct {
	url     string
	options []nats.Option
	config  jetstream.StreamConfig

	last             int
	stored, received map[int]bool
	confirmed        map[uint64]bool // by sequence
}

func newPlainQueue(url string, replicas int, options ...nats.Option) *plainQueue {
	return &plainQueue{
		url: url, options: append(options, nats.NoReconnect()),
		config: jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.*"}, Replicas: replicas, AllowDirect: true},
		stored: map[int]bool{}, received: map[int]bool{}, confirmed: map[uint64]bool{},
	}
}

// use passes a new connection, and a context that ends with it.
func (q *plainQueue) use(ctx context.Context, do func(context.Context, jetstream.JetStream) error) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	nc, err := nats.Connect(q.url, append(q.options, nats.ClosedHandler(func(*nats.Conn) { cancel() }))...)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, _ := jetstream.New(nc)
	return do(ctx, js)
}

func (q *plainQueue) create(ctx context.Context) error {
	return q.use(ctx, func(ctx context.Context, js jetstream.JetStream) error {
		stream, err := js.CreateStream(ctx, q.config)
		if err == nil {
			_, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "worker", AckWait: 2 * time.Second})
		}
		return err
	})
}

func (q *plainQueue) publish(ctx context.Context, count int) error {
	return q.use(ctx, func(ctx context.Context, js jetstream.JetStream) error {
		for range count {
			q.last++
			if _, err := js.Publish(ctx, fmt.Sprint("orders.", q.last), []byte(strconv.Itoa(q.last))); err != nil {
				return err
			}
			q.stored[q.last] = true
		}
		return nil
	})
}

// consume returns nil when the consumer has delivered every acknowledged message, and has forgotten no confirmation.
func (q *plainQueue) consume(ctx context.Context) error {
	return q.use(ctx, func(ctx context.Context, js jetstream.JetStream) error {
		stream, err := js.Stream(ctx, q.config.Name) // its error names the cause if the stream is offline
		if err != nil {
			return err
		}
		consumer, err := stream.Consumer(ctx, "worker")
		if err == nil && q.confirmed[consumer.CachedInfo().AckFloor.Stream+1] {
			return fmt.Errorf("%w: the consumer has lost the confirmed acknowledgement of message %d", errWrong, consumer.CachedInfo().AckFloor.Stream+1)
		}
		for err == nil && consumer.CachedInfo().NumPending+uint64(consumer.CachedInfo().NumAckPending) > 0 {
			if err = q.fetch(ctx, consumer); err == nil {
				_, err = consumer.Info(ctx)
			}
		}
		for n := range q.stored {
			if err == nil && !q.received[n] {
				return fmt.Errorf("the consumer has not delivered order %d", n)
			}
		}
		return err
	})
}

func (q *plainQueue) fetch(ctx context.Context, consumer jetstream.Consumer) error {
	batch, err := consumer.Fetch(50, jetstream.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return err
	}
	for m := range batch.Messages() {
		n, _ := strconv.Atoi(string(m.Data()))
		if m.Subject() != fmt.Sprint("orders.", n) {
			return fmt.Errorf("%w: received %q on %s", errWrong, m.Data(), m.Subject())
		}
		q.received[n] = true
		if err := m.DoubleAck(ctx); err != nil {
			return err
		}
		meta, _ := m.Metadata()
		q.confirmed[meta.Sequence.Stream] = true
	}
	return nil
}
