package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/weirstream/weir/platform/record/connector"
)

// HoldAt implements connector.Holder.
func (s *Source) HoldAt(positions map[string]connector.Position) error {
	s.hold = map[string]int64{}
	for split, p := range positions {
		at, err := parsePosition(p)
		if err != nil {
			return fmt.Errorf("topic %s, partition %s: %w", s.cfg.Topic, split, err)
		}
		s.hold[split] = at.Offset
	}
	return nil
}

// CheckHistory implements connector.HistoryChecker. Compaction preserves the contents of a table with a key, and
// is undetectable if the client may not describe the topic's configuration.
func (s *Source) CheckHistory(ctx context.Context, read map[string]connector.Position, _ map[string]bool) error {
	now, err := s.refresh(ctx)
	if err != nil {
		return err
	}
	for _, split := range slices.Sorted(maps.Keys(read)) {
		partition, err := strconv.ParseInt(split, 10, 32)
		if err != nil {
			return fmt.Errorf("invalid split ID %q: expected a partition number", split)
		}
		if at, err := parsePosition(read[split]); err == nil && at.Topic != "" && now.topic != "" && at.Topic != now.topic {
			return &connector.HistoryError{Reason: fmt.Sprintf("Kafka topic %s was deleted and recreated", s.cfg.Topic)}
		}
		start, err := s.offset(now.start, int32(partition))
		if err != nil {
			return err
		}
		if start > 0 {
			return &connector.HistoryError{Reason: fmt.Sprintf("partition %d of Kafka topic %s no longer contains the records before offset %d", partition, s.cfg.Topic, start)}
		}
	}
	if (!s.cfg.Tombstones || connector.CallerOf(ctx).ReadsVersions) && s.isCompacted(ctx) {
		return &connector.HistoryError{Reason: fmt.Sprintf("Kafka topic %s is compacted, and may no longer contain all its records", s.cfg.Topic)}
	}
	return nil
}

// isCompacted reports whether the topic is known to have the cleanup policy compact.
func (s *Source) isCompacted(ctx context.Context) bool {
	topics, err := s.client.admin.DescribeTopicConfigs(ctx, s.cfg.Topic)
	return err == nil && len(topics) == 1 && slices.ContainsFunc(topics[0].Configs, func(c kadm.Config) bool {
		return c.Key == "cleanup.policy" && strings.Contains(c.MaybeValue(), "compact")
	})
}
