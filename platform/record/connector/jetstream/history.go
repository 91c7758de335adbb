package jetstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
)

// CheckHistory implements connector.HistoryChecker.
func (s *Source) CheckHistory(ctx context.Context, _ map[string]connector.Position, _ map[string]bool) error {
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
	info, err := t.streamInfo(ctx, s.nc)
	switch {
	case t.Late && errors.Is(err, ErrNoTopic):
		return nil
	case err != nil:
		return err
	case info.first > first:
		return &connector.HistoryError{Reason: fmt.Sprintf("topic %s no longer contains the records before sequence %d", t.Name, info.first)}
	case info.deleted > 0:
		return &connector.HistoryError{Reason: fmt.Sprintf("%d messages were deleted from topic %s", info.deleted, t.Name)}
	}
	return nil
}
