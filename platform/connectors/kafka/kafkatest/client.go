package kafkatest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Client is a plain Kafka client. Records are written to the partitions that they specify.
func (b *Broker) Client(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.Address), kgo.RecordPartitioner(kgo.ManualPartitioner())}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// Topic creates a topic for one test.
func (b *Broker) Topic(t testing.TB, partitions int) string {
	t.Helper()
	name := strings.NewReplacer("/", "-", "#", "-").Replace(t.Name())
	name = fmt.Sprint(name[:min(len(name), 200)], "-", time.Now().UnixNano())
	if err := createTopic(t.Context(), b.Client(t), name, partitions); err != nil {
		t.Fatal(err)
	}
	return name
}

// createTopic creates a topic and waits until the broker leads its partitions, because the broker responds before that.
func createTopic(ctx context.Context, c *kgo.Client, topic string, partitions int) error {
	admin := kadm.NewClient(c)
	if _, err := admin.CreateTopic(ctx, int32(partitions), 1, nil, topic); err != nil {
		return err
	}
	for {
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err == nil {
			err = ends.Error()
		}
		if err == nil && len(ends[topic]) == partitions || ctx.Err() != nil {
			return ctx.Err()
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Make creates a topic outside of a test.
func (b *Broker) Make(ctx context.Context, topic string, partitions int) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Address))
	if err != nil {
		return err
	}
	defer c.Close()
	return createTopic(ctx, c, topic, partitions)
}

// Fill creates a topic with the given number of records, partitioned by key.
func (b *Broker) Fill(ctx context.Context, topic string, partitions, records int, next func() (key, value []byte)) error {
	if err := b.Make(ctx, topic, partitions); err != nil {
		return err
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.DefaultProduceTopic(topic), kgo.MaxBufferedRecords(100_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer c.Close()
	var failed kgo.FirstErrPromise
	for range records {
		key, value := next()
		c.Produce(ctx, &kgo.Record{Key: key, Value: value}, failed.Promise())
	}
	return failed.Err()
}
