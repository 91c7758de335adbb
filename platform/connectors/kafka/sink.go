package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

// SinkConfig configures a sink.
type SinkConfig struct {
	Cluster
	Topic string // if empty, each record names its topic
	// TopicHeader, if set, is the header that names a record's topic. It is not written.
	TopicHeader string
	Schema      *schema.Schema // of the input
	Guarantee   connector.Guarantee
	// Mode is Retract only for a changelog. With Upsert, a record replaces the one with the same key, and a record
	// without a value is a tombstone.
	Mode connector.Mode
	// Changelog is set if the value encoder is a format.ChangeEncoder. Without a key, all records then go to partition 0.
	Changelog bool
	// NewKey creates the key encoder. Keys select partitions as in Kafka's own clients. If it is nil, the key comes
	// from the key column, if any.
	NewKey func() *rowkey.Encoder
	// NewEncoder creates the value encoder. If it is nil, columns map to the parts of a record by name.
	NewEncoder  func() format.Encoder
	Compression string // none, gzip, snappy, lz4 or zstd
	// MarkEmpty adds rowkey.EmptyHeader to a keyed row that is encoded as zero bytes. Raw values are not marked, because
	// their producer can mean a delete.
	MarkEmpty bool
	// UnorderedKeys lets an updating sink continue after partitions have been added to its topic.
	UnorderedKeys bool
	// Prefix is the prefix of transactional IDs, and of the consumer groups that store commit markers.
	Prefix string
	// TransactionTimeout is the time after which brokers abort an open transaction.
	TransactionTimeout time.Duration
}

// Limits on the unacknowledged records of an at-least-once sink.
const (
	maxFlightRecords = 50_000
	maxFlightBytes   = 64 << 20
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// Sink writes to one topic, or to the topics that the records name.
type Sink struct {
	cfg       SinkConfig
	client    *client
	topics    *topics
	publisher *publisher
}

// NewSink returns a sink. It connects on first use.
func NewSink(cfg SinkConfig) (*Sink, error) {
	if _, err := newEncoding(cfg, nil, nil); err != nil {
		return nil, err
	}
	cl, err := cfg.connect(cfg.Topic)
	if err != nil {
		return nil, err
	}
	s := &Sink{cfg: cfg, client: cl, topics: &topics{client: cl}}
	s.publisher = &publisher{Sink: s, epochs: map[writerPlace]int32{}}
	if s.publisher.compressor, err = kgo.DefaultCompressor(codecs[cfg.Compression]); err != nil {
		return nil, err
	}
	return s, nil
}

// produce connects a client that writes records one by one.
func (cfg SinkConfig) produce(largest int, placement *keyPlacement) (*client, error) {
	partitions := partitioner
	if cfg.Changelog && cfg.NewKey == nil {
		partitions = kgo.ManualPartitioner()
	} else if placement.topic != "" {
		partitions = placement.partitioner()
	}
	return cfg.connect(cfg.Topic,
		kgo.DefaultProduceTopic(cfg.Topic),
		kgo.RecordPartitioner(partitions),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerBatchCompression(codecs[cfg.Compression]),
		kgo.ProducerBatchMaxBytes(int32(min(largest, 64<<20))),
		kgo.MaxBufferedRecords(maxFlightRecords), kgo.MaxBufferedBytes(maxFlightBytes+largest),
		kgo.ProducerLinger(0),
	)
}

// called describes the sink's topic, for messages.
func (s *Sink) called() string {
	if s.cfg.Topic == "" {
		return "topics at " + s.cfg.Brokers[0]
	}
	return "topic " + s.cfg.Topic
}

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{Rollbacks: s}
}

// Open starts a writer.
func (s *Sink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	w, err := s.open(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.called(), err)
	}
	return w, nil
}

func (s *Sink) open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	own, largest := (*traits)(nil), standardLargest
	if s.cfg.Topic != "" {
		var err error
		if own, err = s.topics.fresh(ctx, s.cfg.Topic); err != nil {
			return nil, err
		}
		largest = own.largest
	}
	e, err := newEncoding(s.cfg, s.topics, own)
	if err != nil {
		return nil, err
	}
	placement := newKeyPlacement(&s.cfg, own)
	if s.cfg.Guarantee == connector.ExactlyOnce {
		return &writer{keyPlacement: placement, sink: s, id: id, encoding: e, lanes: map[string]*lane{}}, nil
	}
	cl, err := s.cfg.produce(largest, placement)
	if err != nil {
		return nil, err
	}
	return &directWriter{keyPlacement: placement, id: id, encoding: e, client: cl, flight: newFlight()}, nil
}

// Publish makes a committed transaction visible; see publisher.
func (s *Sink) Publish(ctx context.Context, t connector.Transaction) error {
	if len(t.Chunks) == 0 {
		return nil
	}
	if err := s.publisher.publish(ctx, t); err != nil {
		return fmt.Errorf("%s: cannot publish transaction %d of %s: %w", s.called(), t.Checkpoint, t.Writer, err)
	}
	return nil
}

// Close closes the sink and its connections.
func (s *Sink) Close() error {
	s.client.Close()
	return nil
}
