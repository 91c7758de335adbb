package jetstream

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

// SinkConfig says what a sink writes and how.
type SinkConfig struct {
	Topic     Topic
	Schema    *schema.Schema // of the rows that come
	Guarantee connector.Guarantee
	// Key is the column whose bytes are the record's key; empty: none, records go
	// round robin. A number's or time's key is its text.
	Key string
	// NewKey makes the encoder of keys of another form; nil: they are as Key says.
	NewKey func() *rowkey.Encoder
	// Mode says what rows do to earlier ones. With Upsert a row that takes back becomes
	// a record without a value.
	Mode connector.Mode
	// Metadata is what the last columns of the schema say of the records.
	Metadata []Metadata
	// Way are columns that rows which belong together have in common. With Retract and
	// without a key records go by them, or by the whole row, to one partition.
	Way []string
	// NewEncoder makes the encoder of values; nil writes typed columns, which only
	// topics of layout frames hold.
	NewEncoder func() format.Encoder
	// MarkEmpty adds rowkey.EmptyHeader to a keyed row that is encoded as zero bytes. Raw values are not marked, because
	// their producer can mean a delete.
	MarkEmpty bool
	// Partition, if set, chooses the partition of a physical row instead of its key.
	Partition func(row int) int
	// Raw passes rows of the schema of a plain byte stream on as they are.
	Raw   bool
	Codec frame.Codec
}

// Validate says what is wrong with the configuration.
func (c SinkConfig) Validate() error {
	if err := c.Topic.Validate(); err != nil {
		return err
	}
	if err := c.Guarantee.Validate(); err != nil {
		return err
	}
	if c.Schema == nil {
		return fmt.Errorf("sink for topic %s: a schema is required", c.Topic.Name)
	}
	if c.Topic.Layout == Records && c.NewEncoder == nil && !c.Raw {
		return fmt.Errorf("sink for topic %s: a topic with the 'records' layout does not support typed columns; set format to json, csv or raw", c.Topic.Name)
	}
	if c.Mode == connector.Upsert && (c.NewEncoder == nil || c.Key == "" && c.NewKey == nil) {
		return fmt.Errorf("sink for topic %s: upserts require a key and a record format such as json", c.Topic.Name)
	}
	if c.Raw && !c.Schema.Equal(schema.Raw()) {
		return fmt.Errorf("sink for topic %s: format raw requires the columns %s, got %s", c.Topic.Name, schema.Raw(), c.Schema)
	}
	if c.Key != "" {
		i := c.Schema.Index(c.Key)
		if i < 0 {
			return fmt.Errorf("sink for topic %s: key column %q not found in %v", c.Topic.Name, c.Key, c.Schema.Names())
		}
		if !c.Schema.Fields[i].Type.Kind.Keyable() {
			return fmt.Errorf("sink for topic %s: column %s has type %s, which cannot be used as a key", c.Topic.Name, c.Key, c.Schema.Fields[i].Type)
		}
	}
	return nil
}

// Sink writes to a topic. Its writers encode rows for their task, and Publish runs concurrently on the goroutine that
// publishes committed transactions. With at-least-once delivery, the writers publish directly instead.
//
// Invariants of exactly-once delivery:
//   - A transaction contains its encoded messages and their partitions, so every attempt to publish it sends the same
//     records in the same order.
//   - Each writer has its own subject per partition, and each write is conditional on that subject's last sequence. This
//     makes Publish idempotent and fences a writer of an earlier attempt; see publisher.
//   - The transactions of a writer are published in order, because only the subject's last message records the progress.
//   - If retention limits can remove that message, a ledger in another stream records the progress too. If neither shows
//     whether output was published, Publish returns connector.ErrInDoubt instead of guessing.
//   - Partitions are published independently, so readers can see a transaction in one partition before another.
type Sink struct {
	cfg  SinkConfig
	nc   *nats.Conn
	pubs []*publisher // by shard

	reconnects atomic.Uint64 // of the connection, when Publish last checked all marks
	closed     sync.Once
}

// NewSink makes a sink of a topic on a connection, which it does not close.
func NewSink(nc *nats.Conn, cfg SinkConfig) (*Sink, error) {
	cfg.Topic = cfg.Topic.Normalize()
	if cfg.Guarantee == "" {
		cfg.Guarantee = connector.ExactlyOnce
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Sink{cfg: cfg, nc: nc}
	if nc != nil {
		s.reconnects.Store(nc.Stats().Reconnects)
	}
	for _, shard := range cfg.Topic.Shards() {
		s.pubs = append(s.pubs, newPublisher(nc, shard))
	}
	return s, nil
}

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{Secure: s.Secure, Rollbacks: s, Republishes: true}
}

// Open starts a writer once the topic's stream proves fit. Where there may be none yet, that
// waits for the first rows: few pipelines have any for such a topic.
func (s *Sink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	w := &writer{sink: s, id: id, late: s.cfg.Topic.Late}
	if w.late {
		w.scatter = newScatter(s.cfg, w.limit())
		return w, nil
	}
	if err := w.open(ctx); err != nil {
		return nil, err
	}
	return w, nil
}

// Secure implements connector.SinkHooks.Secure. One transaction of each writer may be published in part.
func (s *Sink) Secure(ctx context.Context, ts []connector.Transaction) error {
	byWriter := map[connector.WriterID][]connector.Transaction{}
	for _, t := range ts {
		byWriter[t.Writer] = append(byWriter[t.Writer], t)
	}
	for _, own := range byWriter {
		for _, p := range s.pubs {
			t, err := p.interrupted(ctx, own)
			if err == nil {
				err = p.secure(ctx, t)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Publish makes a committed transaction visible; see publisher. The expected sequence of each chunk reveals a rollback
// of its own subject. After a reconnect, the other subjects are checked as well.
func (s *Sink) Publish(ctx context.Context, t connector.Transaction) error {
	if n := s.nc.Stats().Reconnects; n != s.reconnects.Load() {
		if err := s.CheckMarks(ctx, t.Previous); err != nil {
			return err
		}
		s.reconnects.Store(n)
	}
	err := concurrently(len(s.pubs), func(i int) error { return s.pubs[i].publish(ctx, t) })
	if errors.As(err, new(*connector.OutputLost)) {
		return widestLoss([]error{err, s.CheckMarks(ctx, t.Previous)})
	}
	return err
}

// Close ends the sink; its connection stays.
func (s *Sink) Close() error {
	s.closed.Do(func() {
		for _, p := range s.pubs {
			p.end.release()
		}
	})
	return nil
}

// errClosed is what a writer says after Close.
var errClosed = errors.New("writer is closed")
