package kafka

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/record/connector"
)

// eventually repeats a step until it succeeds, as the runtime does.
func eventually(t *testing.T, step func() error) {
	t.Helper()
	for end := time.Now().Add(kafkatest.StartTimeout); ; time.Sleep(100 * time.Millisecond) {
		if err := step(); err == nil {
			return
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// The records are stored and the mark is written when the transaction coordinator is killed. The same broker leads one
// of the partitions, which a reader is following.
func TestOneOfThreeBrokersIsLostDuringATransaction(t *testing.T) {
	const name, partitions, perCheckpoint = "replicated", 3, 100
	brokers := kafkatest.Cluster(t, 3)
	c := Cluster{Dial: testEnv.Dial, Log: testEnv.Log}
	for _, b := range brokers {
		c.Brokers = append(c.Brokers, b.Address)
	}
	admin := kadm.NewClient(brokers[0].Client(t, kgo.SeedBrokers(c.Brokers...)))
	eventually(t, func() error {
		_, _ = admin.CreateTopic(t.Context(), partitions, 3, nil, name) // fails until all brokers have registered
		ends, err := admin.ListEndOffsets(t.Context(), name)
		if err != nil {
			return err
		}
		return ends.Error()
	})
	source, readers := sourceOf(t, SourceConfig{Cluster: c, Topic: name}), make([]connector.Reader, partitions)
	for i, split := range splits(partitions) {
		eventually(t, func() (err error) {
			readers[i], err = source.Open(t.Context(), split, nil)
			return err
		})
		defer readers[i].Close()
	}

	var armed atomic.Bool
	c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := testEnv.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return tappedConn{conn, func(key kmsg.Key, _ []byte) {
			if key == kmsg.EndTxn && armed.Swap(false) {
				brokers[slices.Index(c.Brokers, address)].Kill()
			}
		}}, nil
	}
	sink := sinkOf(t, SinkConfig{Cluster: c, Topic: name, NewKey: byText})
	var w connector.Writer
	eventually(t, func() (err error) {
		w, err = sink.Open(t.Context(), connector.WriterID{Pipeline: name, Sink: "sink"})
		return err
	})
	expected := make([][]int64, partitions)
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic(name)
	for checkpoint := range 3 {
		write(t, w, checkpoint*perCheckpoint, perCheckpoint)
		txn, err := w.Prepare(t.Context(), uint64(checkpoint+1))
		if err != nil {
			t.Fatal(err)
		}
		armed.Store(checkpoint == 1)
		eventually(t, func() error { return sink.Publish(t.Context(), txn) })
		if armed.Load() {
			t.Fatal("no broker was killed")
		}
		restarted := sinkOf(t, SinkConfig{Cluster: c, Topic: name, NewKey: byText})
		eventually(t, func() error { return restarted.Publish(t.Context(), txn) })
		b := rows(checkpoint*perCheckpoint, perCheckpoint)
		for i := range b.Len() {
			p := partitioner.Partition(&kgo.Record{Key: b.Columns[1].BytesAt(i)}, partitions)
			expected[p] = append(expected[p], b.Columns[0].IntAt(i))
		}
		b.Release()
	}
	for i, r := range readers {
		same(t, "partition "+splits(partitions)[i].ID, take(t, r, len(expected[i])), expected[i])
	}
}
