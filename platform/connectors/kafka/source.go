package kafka

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// StartKind selects the start offset of a partition without a position.
type StartKind string

// The start modes.
const (
	Earliest  StartKind = "earliest"
	Latest    StartKind = "latest"
	AtGroup   StartKind = "group"   // at the group's committed offsets
	AtOffsets StartKind = "offsets" // at an offset per partition; other partitions start as with AtGroup
	AtTime    StartKind = "time"
)

// Start is the start offset of partitions without a position. A partition that is added later
// always starts at its first record.
type Start struct {
	Kind    StartKind
	Time    time.Time       // with AtTime, the time of the earliest record
	Offsets map[int32]int64 // with AtOffsets
	// Latest starts at the end of a partition whose offset is missing or out of range. Otherwise it starts at the
	// earliest record.
	Latest bool
}

// SourceConfig configures a source.
type SourceConfig struct {
	Cluster
	Topic   string
	Pattern *regexp.Regexp // selects the topics if Topic is empty
	Listed  []string       // the topics of a list, which must exist; Pattern matches them
	Schema  *schema.Schema // of the result
	// Metadata describes the last columns of the schema. The other columns are decoded from the records.
	Metadata   []recordmeta.Column
	NewDecoder func() format.Decoder
	// Projector decodes rejected records again. It can be nil.
	Projector *projection.Layout
	// Project implements Source.NewDecoder.
	Project func(columns *schema.Schema) (format.Decoder, error)
	// Tombstones is set if the decoder accepts records without a value. Otherwise they are skipped.
	Tombstones bool
	// Keyed is set if a tombstone deletes a row.
	Keyed bool
	// Framed is set if headers can identify the schemas of keys or values.
	Framed bool
	// Retracts is set for a changelog without a key, which requires every record.
	Retracts bool
	Start    Start
	// Group, if set, is the consumer group to which offsets are committed at checkpoints, for monitoring tools.
	Group       string
	Memory      *memory.Account // for the records that are fetched ahead
	Bounded     bool            // stops at the end offsets that were current when the source was opened
	Uncommitted bool            // also returns records of open and aborted transactions
	OnDataLost  connector.LostPolicy
	// DiscoverEvery is the partition discovery interval.
	DiscoverEvery time.Duration
}

// Limits on fetching and prefetching.
const (
	fetchBytes  = 1 << 20  // per partition in one response
	answerBytes = 32 << 20 // per response, for all partitions
	aheadBytes  = 4 << 20  // prefetched per partition before fetching pauses
	fetchWait   = 500 * time.Millisecond
)

// Source reads a topic, with one split per partition.
type Source struct {
	cfg     SourceConfig
	client  *client
	fetcher *fetcher
	hold    map[string]int64 // offsets at which readers stop, by split

	mu       sync.Mutex
	resumed  bool // some partition has a position, so those without one are new
	first    int  // how many partitions there were at the start
	known    int  // how many were listed
	log      standing
	lookedAt time.Time
}

// standing holds the offset ranges of a topic's partitions.
type standing struct {
	topic      string             // its id
	start, end kadm.ListedOffsets // end is the last stable offset, unless uncommitted records are read
	high       kadm.ListedOffsets // the high watermarks: offsets up to these are valid positions
}

// NewSource returns a source. It connects on first use.
func NewSource(cfg SourceConfig) (*Source, error) {
	cl, err := cfg.connect(cfg.Topic)
	if err != nil {
		return nil, err
	}
	return &Source{cfg: cfg, client: cl, fetcher: newFetcher(cl, cfg.Uncommitted, cfg.Memory)}, nil
}

// Hooks implements connector.HookProvider.
func (s *Source) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Settle: s.Settle, Project: s.cfg.projection, Recover: s.cfg.Projector.Recover}
}

// Splits returns the partitions in numeric order.
func (s *Source) Splits(ctx context.Context) ([]connector.Split, error) {
	n, _, err := s.partitions(ctx)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", s.cfg.Topic, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == 0 {
		s.first = n
	}
	s.known = max(s.known, n)
	return splits(n), nil
}

func splits(n int) []connector.Split {
	all := make([]connector.Split, n)
	for i := range all {
		all[i] = connector.Split{ID: strconv.Itoa(i)}
	}
	return all
}

// partitions returns the topic's partition count and ID.
func (s *Source) partitions(ctx context.Context) (n int, id string, err error) {
	err = s.client.ask(ctx, func(ctx context.Context) error {
		all, err := s.client.admin.ListTopics(ctx, s.cfg.Topic)
		if err != nil {
			return err
		}
		topic := all[s.cfg.Topic]
		if topic.Err != nil {
			return topic.Err
		}
		n = len(topic.Partitions)
		if topic.ID != (kadm.TopicID{}) {
			id = topic.ID.String()
		}
		return nil
	})
	return n, id, err
}

// Settle tells the source that it is resuming from a checkpoint.
func (s *Source) Settle(_ context.Context, at map[string]connector.Position) map[string]connector.Position {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resumed = len(at) > 0
	return at
}

// sameLook is how long listed offsets are reused for opening partitions.
const sameLook = time.Second

// look returns the offset ranges of the partitions.
func (s *Source) look(ctx context.Context) (standing, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.lookedAt) < sameLook {
		return s.log, nil
	}
	var now standing
	var err error
	if _, now.topic, err = s.partitions(ctx); err != nil {
		return now, err
	}
	err = s.client.ask(ctx, func(ctx context.Context) error {
		var err error
		if now.start, err = s.client.admin.ListStartOffsets(ctx, s.cfg.Topic); err != nil {
			return err
		}
		if !s.cfg.Uncommitted {
			if now.end, err = s.client.admin.ListCommittedOffsets(ctx, s.cfg.Topic); err != nil {
				return err
			}
		}
		now.high, err = s.client.admin.ListEndOffsets(ctx, s.cfg.Topic)
		if s.cfg.Uncommitted {
			now.end = now.high
		}
		return err
	})
	if err == nil {
		s.log, s.lookedAt = now, time.Now()
	}
	return now, err
}

// refresh is like look, but never returns a cached result.
func (s *Source) refresh(ctx context.Context) (standing, error) {
	s.mu.Lock()
	s.lookedAt = time.Time{}
	s.mu.Unlock()
	return s.look(ctx)
}

// offset returns a partition's offset from a listing.
func (s *Source) offset(listed kadm.ListedOffsets, partition int32) (int64, error) {
	o, ok := listed.Lookup(s.cfg.Topic, partition)
	if !ok {
		return 0, fmt.Errorf("the brokers returned no offset for the partition: %w", kerr.UnknownTopicOrPartition)
	}
	if o.Err != nil {
		return 0, s.client.explain(o.Err)
	}
	return o.Offset, nil
}

// begin returns the start offset of a partition without a position.
func (s *Source) begin(ctx context.Context, partition int32, now standing) (int64, error) {
	s.mu.Lock()
	fresh := !s.resumed && int(partition) < s.first
	s.mu.Unlock()
	kind := s.cfg.Start.Kind
	if !fresh {
		kind = Earliest
	}
	switch kind {
	case Latest:
		return s.offset(now.end, partition)
	case AtTime:
		var listed kadm.ListedOffsets
		if err := s.client.ask(ctx, func(ctx context.Context) (err error) {
			listed, err = s.client.admin.ListOffsetsAfterMilli(ctx, s.cfg.Start.Time.UnixMilli(), s.cfg.Topic)
			return err
		}); err != nil {
			return 0, err
		}
		return s.offset(listed, partition)
	case AtOffsets, AtGroup:
		for listed := range s.cfg.Start.Offsets {
			if _, exists := now.start.Lookup(s.cfg.Topic, listed); !exists {
				return 0, fmt.Errorf("%w: the start offsets include partition %d, which the topic does not have", connector.ErrPermanent, listed)
			}
		}
		return s.named(ctx, partition, now)
	}
	return s.offset(now.start, partition)
}

// named returns the configured offset or the group's offset, if the partition still contains it.
func (s *Source) named(ctx context.Context, partition int32, now standing) (int64, error) {
	at, err := s.requestedOffset(ctx, partition)
	if err != nil {
		return 0, err
	}
	high, err := s.offset(now.high, partition)
	if err == nil && at > high { // the group may have advanced since the offsets were listed
		if now, err = s.refresh(ctx); err == nil {
			high, err = s.offset(now.high, partition)
		}
	}
	if err != nil {
		return 0, err
	}
	start, err := s.offset(now.start, partition)
	switch {
	case err != nil:
		return 0, err
	case at >= start && at <= high:
		return at, nil
	case at >= 0:
		s.cfg.Log.Warn("the start offset is out of range; applying auto_offset_reset", "topic", s.cfg.Topic, "partition", partition, "offset", at, "first", start, "next", high)
	}
	if s.cfg.Start.Latest {
		return s.offset(now.end, partition)
	}
	return start, nil
}

// requestedOffset returns the configured offset of a partition, or else the group's committed offset, or else -1.
// It waits for a transaction that is committing offsets for the group.
func (s *Source) requestedOffset(ctx context.Context, partition int32) (int64, error) {
	if at, ok := s.cfg.Start.Offsets[partition]; ok {
		return at, nil
	}
	at := int64(-1)
	if s.cfg.Group == "" {
		return at, nil
	}
	err := s.client.ask(ctx, func(ctx context.Context) error {
		committed, err := s.client.admin.FetchOffsets(kadm.RequireStable(ctx), s.cfg.Group)
		if o, ok := committed.Lookup(s.cfg.Topic, partition); ok && err == nil {
			at, err = o.At, o.Err
		}
		return err
	})
	return at, err
}

// Open starts to read a partition.
func (s *Source) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	partition, err := strconv.ParseInt(split.ID, 10, 32)
	if err != nil || partition < 0 {
		return nil, fmt.Errorf("topic %s: invalid split ID %q: expected a partition number", s.cfg.Topic, split.ID)
	}
	r, err := s.open(ctx, int32(partition), after)
	if err != nil {
		return nil, fmt.Errorf("topic %s, partition %s: %w", s.cfg.Topic, split.ID, err)
	}
	return r, nil
}

// Inform commits offsets to the consumer group, for monitoring tools.
func (s *Source) Inform(ctx context.Context, at map[string]connector.Position) error {
	if s.cfg.Group == "" || len(at) == 0 {
		return nil
	}
	var offsets kadm.Offsets
	for id, p := range at {
		partition, err := strconv.ParseInt(id, 10, 32)
		if err != nil {
			return fmt.Errorf("invalid split ID %q: expected a partition number", id)
		}
		pos, err := parsePosition(p)
		if err != nil {
			return err
		}
		offsets.AddOffset(s.cfg.Topic, int32(partition), pos.Offset, -1)
	}
	return s.client.ask(ctx, func(ctx context.Context) error { return s.client.admin.CommitAllOffsets(ctx, s.cfg.Group, offsets) })
}

// Discover waits until the topic has more partitions than were listed.
func (s *Source) Discover(ctx context.Context) ([]connector.Split, error) {
	if s.cfg.DiscoverEvery == 0 || s.cfg.Bounded {
		return nil, io.EOF
	}
	for {
		select {
		case <-time.After(s.cfg.DiscoverEvery):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		n, _, err := s.partitions(ctx)
		if err != nil {
			s.cfg.Log.Warn("partition discovery failed and will be retried", "topic", s.cfg.Topic, "error", err)
			continue
		}
		s.mu.Lock()
		more := n > s.known
		s.known, s.lookedAt = max(s.known, n), time.Time{}
		s.mu.Unlock()
		if more {
			return splits(n), nil
		}
	}
}

// Close closes the source and its connections.
func (s *Source) Close() error {
	s.fetcher.close()
	s.client.Close()
	return nil
}

// ParseStart parses a start position: earliest, latest, group, offsets or a time. It also accepts
// Flink's names, with timestamps in milliseconds.
func ParseStart(text string, millis int64, offsets string) (Start, error) {
	switch text {
	case string(Earliest), "earliest-offset":
		return Start{Kind: Earliest}, nil
	case string(Latest), "latest-offset":
		return Start{Kind: Latest}, nil
	case string(AtGroup), "group-offsets":
		return Start{Kind: AtGroup}, nil
	case "timestamp":
		return Start{Kind: AtTime, Time: time.UnixMilli(millis)}, nil
	case string(AtOffsets), "specific-offsets":
		at, err := parseOffsets(offsets)
		return Start{Kind: AtOffsets, Offsets: at}, err
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return Start{}, fmt.Errorf("invalid start position %q: expected earliest, latest, group, offsets, or a time such as 2026-01-02T15:04:05Z", text)
	}
	return Start{Kind: AtTime, Time: at}, nil
}

// parseOffsets parses 0:42;1:300, or Flink's form partition:0,offset:42;partition:1,offset:300.
func parseOffsets(text string) (map[int32]int64, error) {
	at := map[int32]int64{}
	for one := range strings.SplitSeq(text, ";") {
		short := strings.Replace(strings.TrimPrefix(strings.TrimSpace(one), "partition:"), ",offset:", ":", 1)
		p, o, _ := strings.Cut(short, ":")
		partition, err := strconv.ParseInt(p, 10, 32)
		offset, err2 := strconv.ParseInt(o, 10, 64)
		if _, twice := at[int32(partition)]; err != nil || err2 != nil || partition < 0 || offset < 0 || twice {
			return nil, fmt.Errorf("invalid or duplicate partition offset %q: expected PARTITION:OFFSET pairs separated by semicolons, such as 0:42;1:300", one)
		}
		at[int32(partition)] = offset
	}
	return at, nil
}

// NewDecoder returns a decoder of the records' values that reads only some columns.
func (s *Source) NewDecoder(columns *schema.Schema) (format.Decoder, error) {
	return s.cfg.Project(columns)
}
