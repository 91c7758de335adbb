package jetstream

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
)

// The thresholds that determine when a feed joins a fanout.
const (
	minFanoutBacklog = 2048    // pending messages of the partition
	smallMessage     = 4 << 10 // bytes; see feed.weight
	// After leaving, a feed reads this many messages by itself. The number doubles each time.
	firstSolo, maxSolo = 2048, 1 << 20
)

// sharing is the part of a feed that switches between its own consumer and a fanout.
type sharing struct {
	fanout *fanout // nil if the feed always uses its own consumer
	member *member // nil while it does

	ready   []queued
	left    uint64    // messages that were pending at the time of joining and have not been delivered
	end     uint64    // the stream's last sequence when the first message arrived
	starved time.Time // since when ready is empty
	solo    int       // messages to read before joining again
	penalty int
}

// weight returns how many small messages the average message counts as.
func (f *feed) weight() int { return 1 + f.avgSize/smallMessage }

// share switches to the fanout if that is worthwhile, and reports whether it did. d is the message just delivered.
func (f *feed) share(d delivery) bool {
	s := &f.sharing
	if s.solo > 0 {
		s.solo -= f.weight()
		return false
	}
	if s.fanout == nil || f.client.feeds > 0 || d.pending*uint64(f.weight()) < minFanoutBacklog || d.pending < minFeed {
		return false
	}
	m := s.fanout.join(f.partition, d.stream, f.weight())
	if m == nil {
		s.solo = minFeed
		return false
	}
	f.stop()
	s.member, s.left, s.end, s.starved = m, d.pending, 0, time.Time{}
	return true
}

// shared reports whether the feed is reading from the fanout, and so has no consumer.
func (f *feed) shared() bool { return f.sharing.member != nil }

// nextShared is next for a member. The feed's own consumer delivers the last message of the backlog, because only that
// consumer can tell whether the partition is drained.
func (f *feed) nextShared(ctx context.Context, wait time.Duration) (*nats.Msg, delivery, error) {
	s := &f.sharing
	stay := s.left > 1 && (len(s.ready) > 0 || f.refill(ctx, wait))
	switch {
	case wait > 0 && ctx.Err() != nil:
		return nil, delivery{}, context.Cause(ctx)
	case !stay && wait > 0:
		return nil, delivery{}, f.restart(ctx)
	case !stay || len(s.ready) == 0:
		return nil, delivery{}, errQuiet
	}
	m, d := s.ready[0].msg, s.ready[0].at
	s.ready[0], s.ready = queued{}, s.ready[1:]
	s.left--
	end := d.stream + d.pending
	if s.end == 0 {
		s.end = end
	}
	// New messages are assumed to be spread evenly over the partitions.
	d.pending = s.left + (end-min(end, s.end))/uint64(f.topic.width())
	f.last = d.stream
	return m, d, nil
}

// refill takes the next messages from the fanout, and reports whether the feed should remain a member.
func (f *feed) refill(ctx context.Context, wait time.Duration) bool {
	s, now := &f.sharing, time.Now()
	if s.starved.IsZero() && wait > 0 {
		s.starved = now
	}
	var ok bool
	s.ready, ok = s.fanout.take(ctx, s.member, now.Add(min(wait, fanoutStall)))
	if f.nc.Stats().Reconnects != f.reconnects { // the reader must check that the stream was not rolled back
		s.ready, ok = nil, false
	}
	if len(s.ready) > 0 {
		s.starved = time.Time{}
	}
	return ok && (s.starved.IsZero() || time.Since(s.starved) < fanoutStall)
}

// leave ends the membership, if there is one.
func (s *sharing) leave() {
	if s.member == nil {
		return
	}
	s.fanout.leave(s.member)
	if s.left > 1 {
		s.penalty = min(max(2*s.penalty, firstSolo), maxSolo)
	} else {
		s.penalty = 0
	}
	s.member, s.ready, s.solo = nil, nil, s.penalty
}

func (s *sharing) close() {
	s.leave()
	if s.fanout != nil {
		s.fanout.release()
		s.fanout = nil
	}
}
