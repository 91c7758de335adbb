package kafka

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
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

// checkDeletes is called after the reader has advanced from a position. It reports a possible loss in the fetch.
func (r *reader) checkDeletes(ctx context.Context, from position, fetch *connector.Fetch) {
	w, now, gap := &r.deletes, time.Now().UnixMilli(), r.page.compacted
	r.page.compacted, r.pos.Current = false, cmp.Or(from.Current, from.Last.Millis, now)
	if gap && w.retention == nil {
		w.retention = new(r.deleteRetention(ctx))
	}
	if gap && from.Last != (recordStamp{}) && now-r.pos.Current > *w.retention && r.skipped == nil {
		r.skipped = &connector.DataLost{Split: fmt.Sprintf("%s/%d", r.cfg.Topic, r.partition), From: uint64(from.Offset), Reason: fmt.Sprintf(
			"records after offset %d were compacted while the source was behind by more than delete.retention.ms (%d), so deletes may have been missed",
			from.Offset, *w.retention)}
		fetch.Warning, r.pos.Current = r.skipped.Error()+"; rebuild the results with --backfill", now
	}
	if r.pos.Offset >= r.end {
		r.pos.Current = now
	} else if r.pos.Offset >= w.end {
		r.pos.Current, w.end, w.endMillis = max(r.pos.Current, w.endMillis), r.end, now
	}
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
