package kafka

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// maxPatternTopics limits the topics that a pattern may match, because each has its own connections.
const maxPatternTopics = 1000

// compilePattern compiles a regular expression that must match a whole topic name, as in Java.
func compilePattern(text string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(text); err != nil {
		return nil, err
	}
	return regexp.Compile(`^(?:` + text + `)$`)
}

// topicListSeparator separates the names in a list of topics, as in Flink. No topic name contains it.
const topicListSeparator = ";"

// severalTopics reports whether the options of a source have a list or a pattern instead of one topic.
func severalTopics(v connector.Values) bool {
	return v.Text("topic") == "" || strings.Contains(v.Text("topic"), topicListSeparator)
}

// parseTopicList returns the names in a list of topics, and a pattern that matches only those.
func parseTopicList(list string) (topics []string, pattern *regexp.Regexp, err error) {
	var quoted []string
	for name := range strings.SplitSeq(list, topicListSeparator) {
		if name = strings.TrimSpace(name); name == "" {
			return nil, nil, fmt.Errorf("the topic list %q contains an empty name", list)
		}
		topics, quoted = append(topics, name), append(quoted, regexp.QuoteMeta(name))
	}
	if len(topics) > maxPatternTopics {
		return nil, nil, fmt.Errorf("the list has %d topics, but the limit is %d", len(topics), maxPatternTopics)
	}
	pattern, err = compilePattern(strings.Join(quoted, "|"))
	return topics, pattern, err
}

// patternSource reads all topics whose names match a pattern, through one Source per topic. Its splits are named
// TOPIC/PARTITION. A split is never forgotten while it matches: a topic that is missing from one metadata response
// would otherwise lose its offsets and be read again.
type patternSource struct {
	cfg    SourceConfig
	client *client

	mu      sync.Mutex
	splits  []connector.Split
	known   map[string]bool // by split
	resumed bool
	initial map[string]int     // by topic, the number of partitions to which the start option applies
	present kadm.TopicDetails  // as last listed
	sources map[string]*Source // by topic
}

func newPatternSource(cfg SourceConfig) (*patternSource, error) {
	cl, err := cfg.connect("")
	if err != nil {
		return nil, err
	}
	return &patternSource{cfg: cfg, client: cl, known: map[string]bool{}, sources: map[string]*Source{}}, nil
}

// Hooks implements connector.HookProvider.
func (s *patternSource) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Assigner: s, Project: s.cfg.projection, Recover: s.cfg.Projector.Recover}
}

// Restore implements connector.SplitAssigner.
func (s *patternSource) Restore(splits []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range splits {
		if topic, _, ok := strings.Cut(id, "/"); ok && s.cfg.Pattern.MatchString(topic) {
			s.resumed = true
			s.add(id)
		}
	}
}

// Excludes implements connector.SplitAssigner.
func (s *patternSource) Excludes(split string) bool {
	topic, _, ok := strings.Cut(split, "/")
	return ok && !s.cfg.Pattern.MatchString(topic)
}

// Assign implements connector.SplitAssigner. The partitions of a topic go to consecutive tasks.
func (s *patternSource) Assign(split connector.Split, parallelism int) int {
	topic, number, _ := strings.Cut(split.ID, "/")
	partition, _ := strconv.ParseUint(number, 10, 32) // Open rejects an invalid number
	return int((xxhash.Sum64String(topic)>>1 + partition) % uint64(parallelism))
}

// add records a split. s.mu is held.
func (s *patternSource) add(id string) {
	if !s.known[id] {
		s.known[id], s.splits = true, append(s.splits, connector.Split{ID: id})
	}
}

// Splits returns the partitions of the matching topics. Those that were not listed before come last.
func (s *patternSource) Splits(ctx context.Context) ([]connector.Split, error) {
	var all kadm.TopicDetails
	if err := s.client.ask(ctx, func(ctx context.Context) (err error) {
		all, err = s.client.admin.ListTopics(ctx)
		return err
	}); err != nil {
		return nil, fmt.Errorf("list topics: %w", err)
	}
	topics := slices.DeleteFunc(all.Names(), func(topic string) bool { return !s.cfg.Pattern.MatchString(topic) })
	if len(topics) > maxPatternTopics {
		return nil, fmt.Errorf("%w: topic_pattern matches %d topics, but the limit is %d", connector.ErrPermanent, len(topics), maxPatternTopics)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, topic := range s.cfg.Listed {
		if !all.Has(topic) && !s.known[topic+"/0"] {
			return nil, fmt.Errorf("topic %s: %w", topic, s.client.explain(kerr.UnknownTopicOrPartition))
		}
	}
	if s.initial == nil && !s.resumed {
		// Without a split, a checkpoint cannot show that the source has started, so a restart would skip new topics.
		if kind := s.cfg.Start.Kind; len(topics) == 0 && kind != Earliest && kind != AtTime {
			return nil, fmt.Errorf("%w: topic_pattern matches no topics, which is not allowed when start is set to %s; create a matching topic first, or set start to %s", connector.ErrPermanent, kind, Earliest)
		}
		s.initial = map[string]int{}
		for _, topic := range topics {
			s.initial[topic] = len(all[topic].Partitions)
		}
	}
	s.present = all
	for _, topic := range topics {
		for partition := range len(all[topic].Partitions) {
			s.add(topic + "/" + strconv.Itoa(partition))
		}
	}
	return slices.Clone(s.splits), nil
}

// Discover waits for new topics or partitions.
func (s *patternSource) Discover(ctx context.Context) ([]connector.Split, error) {
	if s.cfg.DiscoverEvery == 0 || s.cfg.Bounded {
		return nil, io.EOF
	}
	s.mu.Lock()
	listed := len(s.splits)
	s.mu.Unlock()
	for backoff.Sleep(ctx, s.cfg.DiscoverEvery) {
		all, err := s.Splits(ctx)
		if len(all) > listed || errors.Is(err, connector.ErrPermanent) {
			return all, err
		}
		if err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("topic discovery failed and will be retried", "error", err)
		}
	}
	return nil, ctx.Err()
}

// source returns the source of a topic.
func (s *patternSource) source(topic string) (*Source, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if source := s.sources[topic]; source != nil {
		return source, nil
	}
	cfg := s.cfg
	cfg.Topic = topic
	source, err := NewSource(cfg)
	if err == nil {
		source.first, s.sources[topic] = s.initial[topic], source
	}
	return source, err
}

// Open starts to read a partition, or to wait for it if its topic is still being created or has been deleted.
func (s *patternSource) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	topic, partition, _ := strings.Cut(split.ID, "/")
	source, err := s.source(topic)
	if err != nil {
		return nil, err
	}
	open := func(ctx context.Context) (connector.Reader, error) {
		return source.Open(ctx, connector.Split{ID: partition}, after)
	}
	r, err := open(ctx)
	deleted := after != nil && errors.Is(err, kerr.UnknownTopicOrPartition)
	created := after == nil && source.first == 0 && kerr.IsRetriable(err)
	if s.cfg.Bounded || !deleted && !created {
		return r, err
	}
	pending := &pendingReader{open: open, at: after}
	if deleted {
		reason := fmt.Sprintf("partition %s of Kafka topic %s no longer exists; any records that had not been read are lost", partition, topic)
		if s.cfg.OnDataLost != connector.SkipLoss {
			return nil, &connector.DataLost{Split: split.ID, Reason: reason + "; to continue, exclude the topic or set on_data_lost to skip"}
		}
		pending.warning = reason
	}
	return pending, nil
}

// eachTopic calls do for each topic, with the positions of its partitions.
func (s *patternSource) eachTopic(at map[string]connector.Position, do func(*Source, map[string]connector.Position) error) error {
	topics := map[string]map[string]connector.Position{}
	for id, position := range at {
		topic, partition, _ := strings.Cut(id, "/")
		if topics[topic] == nil {
			topics[topic] = map[string]connector.Position{}
		}
		topics[topic][partition] = position
	}
	var errs []error
	for topic, positions := range topics {
		source, err := s.source(topic)
		if err == nil {
			err = do(source, positions)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// Inform commits the offsets of the topics that still exist to the consumer group.
func (s *patternSource) Inform(ctx context.Context, at map[string]connector.Position) error {
	s.mu.Lock()
	present := s.present
	s.mu.Unlock()
	return s.eachTopic(at, func(source *Source, at map[string]connector.Position) error {
		if !present.Has(source.cfg.Topic) {
			return nil
		}
		return source.Inform(ctx, at)
	})
}

// HoldAt implements connector.Holder.
func (s *patternSource) HoldAt(positions map[string]connector.Position) error {
	return s.eachTopic(positions, (*Source).HoldAt)
}

// CheckHistory implements connector.HistoryChecker.
func (s *patternSource) CheckHistory(ctx context.Context, read map[string]connector.Position, _ map[string]bool) error {
	return s.eachTopic(read, func(source *Source, at map[string]connector.Position) error { return source.CheckHistory(ctx, at, nil) })
}

// Close closes all connections.
func (s *patternSource) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client.Close()
	var errs []error
	for _, source := range s.sources {
		errs = append(errs, source.Close())
	}
	return errors.Join(errs...)
}

// NewDecoder returns a decoder of the records' values that reads only some columns.
func (s *patternSource) NewDecoder(columns *schema.Schema) (format.Decoder, error) {
	return s.cfg.Project(columns)
}
