package source

import "github.com/weirstream/weir/platform/record/connector"

// backlog tracks up to which time a split of an external system has been read. Readers of the pipeline's output require
// that time, because they hold their watermarks back until the pipeline has caught up; see writerHold. For a topic, the
// leader compares positions instead.
type backlog struct {
	readUntil int64 // all records that existed at this time have been emitted
	// remaining is how many of the records that waited at measured have not been emitted.
	measured, remaining int64
}

// noteBacklog accounts for a fetch before the split's other fields are updated.
func (o *Operator) noteBacklog(s *split, f *fetched, now int64) {
	b := &s.backlog
	if s.drainedAt != 0 {
		*b = backlog{readUntil: now}
	}
	if b.remaining -= f.records(); b.remaining <= 0 {
		b.readUntil, b.measured = max(b.readUntil, b.measured), 0
		if f.Lag > 0 {
			b.measured, b.remaining = now, int64(s.lag())
		}
	}
	if !f.Unordered {
		b.readUntil = max(b.readUntil, min(f.Stored, now))
	}
	// Without rows, nothing else would cause the checkpoint that shows that the split has caught up.
	if f.records() == 0 && f.Drained && (s.UnreadSince != 0 || f.Bytes > 0) {
		o.ctx.Meter.Ripe.Add(1)
	}
}

// unreadSince returns the value of progress.UnreadSince for a checkpoint.
func (o *Operator) unreadSince(s *split) int64 {
	if s.Ended || s.Excluded || s.drainedAt != 0 || o.config.Connector == topicConnector || !s.unordered && o.replay() != connector.ReplayLog {
		return 0
	}
	return max(s.backlog.readUntil, 1)
}
