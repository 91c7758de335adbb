package kafka

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/raw"
)

func TestMain(m *testing.M) {
	code := m.Run()
	kafkatest.Stop()
	os.Exit(code)
}

// deadline bounds every wait, also on a slow machine.
const deadline = 2 * time.Minute

var rowSchema = schema.MustParse("n:int64,s:utf8")

func cluster(t testing.TB) Cluster {
	return Cluster{Brokers: []string{kafkatest.Shared(t).Address}, Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}
}

// topic creates a topic for one test.
func topic(t testing.TB, partitions int) string {
	t.Helper()
	return kafkatest.Shared(t).Topic(t, partitions)
}

// tool returns a plain Kafka client that is independent of the connector.
func tool(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	return kafkatest.Shared(t).Client(t, opts...)
}

// produce writes the rows {"n":from…} round-robin to the partitions of a topic.
func produce(t testing.TB, c *kgo.Client, topic string, partitions, from, n int) {
	t.Helper()
	var all []*kgo.Record
	for i := from; i < from+n; i++ {
		all = append(all, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: fmt.Appendf(nil, `{"n":%d,"s":"x"}`, i)})
	}
	if err := c.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// awaitMarkers waits until a topic has no open transaction. A broker acknowledges the end of a transaction
// before it writes the markers to the partitions.
func awaitMarkers(t testing.TB, topic string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	admin := kadm.NewClient(tool(t))
	for open := true; open; {
		ends, err := admin.ListEndOffsets(ctx, topic)
		stable, err2 := admin.ListCommittedOffsets(ctx, topic)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		open = false
		ends.Each(func(end kadm.ListedOffset) {
			o, _ := stable.Lookup(topic, end.Partition)
			open = open || o.Offset < end.Offset
		})
	}
}

func sourceOf(t testing.TB, cfg SourceConfig) *Source {
	t.Helper()
	if cfg.Brokers == nil {
		cfg.Cluster = cluster(t)
	}
	if cfg.Schema == nil {
		cfg.Schema = rowSchema
	}
	if cfg.NewDecoder == nil {
		cfg.NewDecoder = func() format.Decoder {
			d, err := json.NewDecoder(cfg.Schema, format.Options{})
			if err != nil {
				panic(err)
			}
			return d
		}
	}
	s, err := NewSource(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// read returns column n of a partition's rows after a position. It stops at the end of a bounded source, or when it has enough rows.
func read(t testing.TB, s *Source, partition int, after connector.Position, enough int) (numbers []int64, last connector.Fetch) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	if _, err := s.Splits(ctx); err != nil {
		t.Fatal(err)
	}
	r, err := s.Open(ctx, connector.Split{ID: fmt.Sprint(partition)}, after)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	last.After = r.Position()
	for len(numbers) < enough {
		f, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("after %d rows: %v", len(numbers), err)
		}
		last = f
		if f.Batch != nil {
			for i := range f.Batch.Len() {
				numbers = append(numbers, f.Batch.Columns[0].IntAt(f.Batch.Row(i)))
			}
			f.Batch.Release()
			last.Batch = nil
		}
	}
	return numbers, last
}

const everything = 1 << 30

func upTo(from, n, step int) (numbers []int64) {
	for i := from; i < n; i += step {
		numbers = append(numbers, int64(i))
	}
	return numbers
}

func same(t testing.TB, what string, got, want []int64) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %d rows %v, want %d", what, len(got), got[:min(len(got), 10)], len(want))
	}
}

func rawDecoder() format.Decoder {
	d, err := raw.NewDecoder(schema.Raw(), format.Options{})
	if err != nil {
		panic(err)
	}
	return d
}

var testEnv = connector.Env{Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}

// take returns column n of at least the next count rows of a reader.
func take(t testing.TB, r connector.Reader, count int) (numbers []int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	for len(numbers) < count {
		f, err := r.Next(ctx)
		if err != nil {
			t.Fatalf("after %d rows: %v", len(numbers), err)
		}
		if f.Batch != nil {
			for i := range f.Batch.Len() {
				numbers = append(numbers, f.Batch.Columns[0].IntAt(f.Batch.Row(i)))
			}
			f.Batch.Release()
		}
	}
	return numbers
}
