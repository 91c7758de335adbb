package kafka

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"
)

const (
	// defaultDeleteRetention is Kafka's default, which applies if the topic's configuration cannot be read.
	defaultDeleteRetention = 24 * time.Hour
	describeTimeout        = 10 * time.Second
)

// deleteWatch detects that compaction may have removed tombstones before a reader has reached them. Kafka keeps a
// tombstone for delete.retention.ms, so that requires both a gap in the offsets and a position older than that.
type deleteWatch struct {
	retention *int64 // in milliseconds; nil until the first gap
	// end was the end of the partition at endMillis.
	end, endMillis int64
}

// checkDeletes is called after the reader has advanced from a position. It returns the reason for a possible loss.
func (r *reader) checkDeletes(ctx context.Context, from position, gap bool) (reason string) {
	w, now := &r.deletes, time.Now().UnixMilli()
	r.pos.Current = cmp.Or(from.Current, from.Last.Millis, now)
	if gap && w.retention == nil {
		w.retention = new(r.deleteRetention(ctx))
	}
	if gap && from.Last != (recordStamp{}) && now-r.pos.Current > *w.retention {
		r.pos.Current = now
		reason = fmt.Sprintf("records after offset %d were compacted while the source was behind by more than delete.retention.ms (%d), "+
			"so deletes may have been missed; rebuild the results with --backfill", from.Offset, *w.retention)
	}
	if r.pos.Offset >= r.end {
		r.pos.Current = now
	} else if r.pos.Offset >= w.end {
		r.pos.Current, w.end, w.endMillis = max(r.pos.Current, w.endMillis), r.end, now
	}
	return reason
}

// deleteRetention returns the topic's delete.retention.ms.
func (s *Source) deleteRetention(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	topics, _ := s.client.admin.DescribeTopicConfigs(ctx, s.cfg.Topic) // the client may lack the permission
	for _, topic := range topics {
		for _, c := range topic.Configs {
			if millis, err := strconv.ParseInt(c.MaybeValue(), 10, 64); c.Key == "delete.retention.ms" && err == nil {
				return millis
			}
		}
	}
	return defaultDeleteRetention.Milliseconds()
}
