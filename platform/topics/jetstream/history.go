package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/platform/record/connector"
)

// CheckHistory implements connector.HistoryChecker.
func (s *Source) CheckHistory(ctx context.Context, read map[string]connector.Position, _ map[string]bool) error {
	for split, at := range read {
		from := s
		if partition, err := strconv.Atoi(split); err == nil && partition >= 0 && s.shards != nil {
			from = s.shards[partition%len(s.shards)]
		}
		if p, err := parsePosition(at); err == nil && p.Sequence > 0 && p.Incarnation != from.cfg.Topic.Incarnation && !from.begins(at) {
			return &connector.HistoryError{Reason: "topic " + s.cfg.Topic.Name + " was deleted and recreated"}
		}
	}
	if s.shards != nil {
		return concurrently(len(s.shards), func(i int) error { return s.shards[i].CheckHistory(ctx, nil, nil) })
	}
	t, first := s.cfg.Topic, uint64(1)
	switch {
	case s.cfg.Start.Kind == AtSequence:
		first = max(s.cfg.Start.Sequence, 1)
	case s.begins(nil):
		if err := s.first().CheckHistory(ctx, nil, nil); err != nil {
			return err
		}
		first = t.Begins.After + 1
	}
	info, err := t.logInfo(ctx, s.nc)
	switch {
	case t.Late && errors.Is(err, ErrNoTopic):
		return nil
	case err != nil:
		return err
	case info.first > first:
		return &connector.HistoryError{Reason: fmt.Sprintf("topic %s no longer contains the records before sequence %d", t.Name, info.first)}
	case info.archive != nil && len(info.archive.Compaction.Replaced) > 0 && s.cfg.NewKeys == nil:
		return &connector.HistoryError{Reason: "topic " + t.Name + " is compacted, and the table has no primary key"}
	case info.archive != nil && len(info.archive.Compaction.Replaced) > 0 && connector.CallerOf(ctx).ReadsVersions:
		return &connector.HistoryError{Reason: "topic " + t.Name + " is compacted, and no longer contains the earlier versions of its rows"}
	case info.deleted > 0:
		return &connector.HistoryError{Reason: fmt.Sprintf("%d messages were deleted from topic %s", info.deleted, t.Name)}
	}
	return nil
}
