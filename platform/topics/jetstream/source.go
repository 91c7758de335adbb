package jetstream

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// StartKind says where a split without a position begins.
type StartKind string

// The starts.
const (
	Earliest   StartKind = "earliest"
	Latest     StartKind = "latest"
	AtSequence StartKind = "sequence"
	AtTime     StartKind = "time"
)

// ErrSequence rejects a sequence number as the start of a topic with several streams.
var ErrSequence = errors.New("cannot start at a sequence number, because each of the topic's streams has its own sequence numbers")

// Start is where a split without a position begins.
type Start struct {
	Kind     StartKind
	Sequence uint64    // with AtSequence: the first one to read
	Time     time.Time // with AtTime: the earliest one to read
}

// DefaultCheckInterval is how often a reader checks that the stream still holds
// what its position says.
const DefaultCheckInterval = 3 * time.Second

// DefaultPatience lets a server open its streams again, and a leader catch up.
const DefaultPatience = 5 * time.Second

// SourceConfig says what a source reads and how.
type SourceConfig struct {
	Topic Topic
	// Schema is that of the rows to give; nil: a plain byte stream.
	Schema *schema.Schema
	// Metadata is what the last columns of the schema have; the others are the records' own.
	Metadata []Metadata
	// NewDecoder makes the decoder of values; nil: only frames of typed columns
	// and, with the schema of a plain byte stream, everything.
	NewDecoder    func() format.Decoder
	Start         Start
	Bound         connector.Bound
	OnDataLost    connector.LostPolicy
	CheckInterval time.Duration
	// Patience is how long a stream may be away, or behind what was read of it, before
	// that is believed.
	Patience time.Duration
	Log      *slog.Logger
	// Projector implements Source.Project. It can be nil.
	Projector connector.Projector
	// NewKeys is set if a record can replace an earlier one.
	NewKeys func() RecordKeys
	// Retracts is set for a changelog without a key. It requires even the records that were compacted before it started.
	Retracts bool
	// Names checks the columns that typed frames lack.
	Names format.NameCheck

	producers *producers // shared by the shards and the backfilled prefix
}

func (c SourceConfig) normalize() SourceConfig {
	c.Topic, c.producers = c.Topic.Normalize(), &producers{}
	if c.Schema == nil {
		c.Schema = schema.Raw()
	}
	if c.Start.Kind == "" {
		c.Start.Kind = Earliest
	}
	if c.Bound == "" {
		c.Bound = connector.Unbounded
	}
	if c.OnDataLost == "" {
		c.OnDataLost = connector.FailOnLoss
	}
	if c.CheckInterval == 0 {
		c.CheckInterval = DefaultCheckInterval
	}
	if c.Patience == 0 {
		c.Patience = DefaultPatience
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return c
}

// Validate says what is wrong with a normalized configuration.
func (c SourceConfig) Validate() error {
	if err := c.Topic.Validate(); err != nil {
		return err
	}
	switch c.Start.Kind {
	case Earliest, Latest:
	case AtSequence:
		if c.Topic.Sharded() {
			return fmt.Errorf("source for topic %s: %w", c.Topic.Name, ErrSequence)
		}
		if c.Start.Sequence == 0 {
			return fmt.Errorf("source for topic %s: invalid start sequence 0; sequence numbers start at 1", c.Topic.Name)
		}
	case AtTime:
		if c.Start.Time.IsZero() {
			return fmt.Errorf("source for topic %s: a start time is required", c.Topic.Name)
		}
	default:
		return fmt.Errorf("source for topic %s: invalid start position %q; use %s, %s, %s or %s", c.Topic.Name, c.Start.Kind, Earliest, Latest, AtSequence, AtTime)
	}
	if c.Bound != connector.Unbounded && c.Bound != connector.UntilEnd {
		return fmt.Errorf("source for topic %s: invalid boundedness %q; use %s or %s", c.Topic.Name, c.Bound, connector.Unbounded, connector.UntilEnd)
	}
	if c.OnDataLost != connector.FailOnLoss && c.OnDataLost != connector.SkipLoss {
		return fmt.Errorf("source for topic %s: invalid data loss policy %q; use %s or %s", c.Topic.Name, c.OnDataLost, connector.FailOnLoss, connector.SkipLoss)
	}
	return nil
}

// Source reads a topic: a split is a partition.
type Source struct {
	cfg SourceConfig
	nc  *nats.Conn
	// shards are the sources of the streams, if there are several. They then hold all of the state below.
	shards []*Source

	tally *tally
	// missing is what Settle found, until a reader tells of it.
	missing atomic.Pointer[connector.DataLost]
	sound   bool // Settle found the counts in the positions to be right

	group  string // subject where the tasks tell each other what they have taken
	others *nats.Subscription

	hold   map[int]place // nil: it reads to the end; see hold.go
	making sync.Mutex    // guards before
	before *Source       // of what the topic begins with; nil: nobody has asked
}

// NewSource makes a source of a topic on a connection, which it does not close.
func NewSource(nc *nats.Conn, cfg SourceConfig) (*Source, error) {
	cfg = cfg.normalize()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if !cfg.Topic.Sharded() {
		return &Source{cfg: cfg, nc: nc, tally: newTally(cfg.Topic)}, nil
	}
	s := &Source{cfg: cfg, nc: nc}
	for _, shard := range s.cfg.Topic.Shards() {
		cfg.Topic = shard
		s.shards = append(s.shards, &Source{cfg: cfg, nc: nc, tally: newTally(shard)})
	}
	return s, nil
}

// Hooks implements connector.HookProvider. Opening a split mostly waits for the server.
func (s *Source) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Hold: s.Hold, Join: s.Join, Settle: s.Settle, Project: s.Project, ConcurrentOpen: true}
}

// Schema is the schema of the rows that come.
func (s *Source) Schema() *schema.Schema { return s.cfg.Schema }

// Project implements connector.SourceHooks.Project.
func (s *Source) Project(columns *schema.Schema) connector.Projection {
	if s.cfg.Projector == nil {
		return nil
	}
	return s.cfg.Projector.Project(columns)
}

// Splits lists the partitions by their numbers.
func (s *Source) Splits(context.Context) ([]connector.Split, error) {
	splits := make([]connector.Split, s.cfg.Topic.Partitions)
	for i := range splits {
		splits[i].ID = strconv.Itoa(i)
	}
	return splits, nil
}

// Open starts to read a partition.
func (s *Source) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	partition, err := strconv.Atoi(split.ID)
	if err != nil || partition < 0 || partition >= s.cfg.Topic.Partitions {
		return nil, fmt.Errorf("cannot open split %q of topic %s: the partition is out of range (0 to %d)", split.ID, s.cfg.Topic.Name, s.cfg.Topic.Partitions-1)
	}
	if s.shards != nil {
		return s.shards[partition%len(s.shards)].Open(ctx, split, after)
	}
	var r connector.Reader
	if s.begins(after) {
		r, err = openBegun(ctx, s, partition, after)
	} else {
		r, err = openReader(ctx, s, partition, after, s.cfg.Start)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open split %s of topic %s: %w", split.ID, s.cfg.Topic.Name, err)
	}
	return r, nil
}

// Close ends the source; its connection stays.
func (s *Source) Close() error {
	s.leave()
	return nil
}
