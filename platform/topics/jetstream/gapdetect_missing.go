package jetstream

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/platform/record/connector"
)

// backlog records what the stream contained for a partition at the last check. Its messages are interleaved with those of
// others, so a gap in their sequences proves nothing, but as many must arrive as were counted. If fewer arrive, some were
// dropped before they could be read.
type backlog struct {
	left  uint64 // messages that are still expected,
	start uint64 // after this sequence
	until uint64 // and up to this one; if 0, the next check determines it
	// counted is the time of the count. The replicas of a stream can differ briefly, and it is unknown which one was counted.
	counted time.Time
	from    uint64 // the widest gap between two received messages starts after from
	to      uint64 // and ends before to; the missing messages were in that gap
}

func newBacklog(messages, behind uint64) backlog {
	return backlog{left: messages, start: behind, counted: time.Now(), from: behind, to: behind}
}

// take counts a message that followed the one at previous. It returns the number of missing messages, which is known once
// a message follows all that were counted.
func (b *backlog) take(previous, sequence uint64) (missing uint64) {
	if b.left == 0 {
		return 0
	}
	b.widen(previous, sequence)
	if b.until == 0 || sequence <= b.until {
		b.left--
		return 0
	}
	return b.left
}

// widen notes a gap between two sequences if it is the widest so far.
func (b *backlog) widen(from, to uint64) {
	if to-from > b.to-b.from {
		b.from, b.to = from, to
	}
}

// follows checks a message from the feed against the expected ones.
func (r *reader) follows(ctx context.Context, m *nats.Msg, d delivery) error {
	previous := r.owed(d.stream) - 1
	if r.fresh && d.stream < r.there && !r.replicated {
		r.check = r.looked // count the backlog now, or a purge before the first check would go unnoticed
	}
	r.seen, r.fresh = d.stream, false
	r.tally.take(r.partition, previous, d.stream)
	to := d.stream - 1
	if m.Header[headerRows] != nil { // the frame may have lost a tombstone
		to++
	}
	if err := r.passArchived(r.feed.replay.archive, previous+1, to); err != nil {
		return err
	}
	if d.stream > previous+1 && r.cfg.Topic.width() == 1 && r.feed.replay.archive == nil {
		if err := r.gap(ctx, previous+1, d.stream-1); err != nil {
			return err
		}
	}
	missing := r.backlog.take(previous, d.stream)
	if missing == 0 {
		return nil
	}
	return r.fewer(ctx, missing)
}

// owed returns the first sequence, up to before, that must be delivered. If the reader started without a position, the
// stream may drop the beginning of its earlier contents, because earliest means whatever remains by then.
func (r *reader) owed(before uint64) uint64 {
	if r.fresh {
		return max(r.seen, min(r.there, before-1)) + 1
	}
	return r.seen + 1
}

// gap examines sequences that the reader of a stream's only partition did not receive. They were its records, unless the
// stream still covers them and therefore has something else there, or nothing.
func (r *reader) gap(ctx context.Context, from, to uint64) error {
	s, err := r.standing(ctx)
	if err != nil || s.first <= from || s.archive != nil {
		return err
	}
	if notes, err := r.cfg.Topic.notes(ctx, r.nc); err != nil || notes { // any records among them are counted separately
		return err
	}
	r.backlog = backlog{} // it would count them again
	return r.skip(r.overtaken(from, min(to, s.first-1), s, behindReader))
}

// notes reports whether the stream contains a journal, whose entries belong to no partition.
func (t Topic) notes(ctx context.Context, nc *nats.Conn) (bool, error) {
	_, ok, err := t.message(ctx, nc, messageQuery{Last: t.root() + journalToken + ".>"})
	return ok, err
}

// fewer reports the loss if fewer messages arrived than were counted.
func (r *reader) fewer(ctx context.Context, missing uint64) error {
	s, err := r.standing(ctx)
	if err != nil {
		return err
	}
	b := r.backlog
	r.backlog = backlog{}
	if !s.dropped(b.start) {
		return nil
	}
	if !r.tally.book(r.partition, missing) {
		return nil
	}
	if err := r.skip(r.unread(b.from+1, b.to-1, missing)); err != nil {
		r.undelivered += missing
		return err
	}
	return nil
}

func (r *reader) unread(from, to, messages uint64) *connector.DataLost {
	return r.cfg.Topic.unread(r.partition, from, to, messages, behindReader)
}

// recount counts the waiting messages, and checks that those counted earlier still exist.
func (r *reader) recount(ctx context.Context, s state) error {
	b := &r.backlog
	switch {
	case s.archive != nil:
		*b = backlog{}
	case r.fresh:
		return nil
	case b.left == 0:
		n, err := r.cfg.Topic.count(ctx, r.nc, r.partition, r.seen+1)
		if err != nil || n == 0 {
			return err
		}
		*b = newBacklog(n, r.seen)
		if s.replicas > 1 {
			return nil // the replica that was counted may be ahead of the one that reported the stream's end
		}
		if s, err = r.standing(ctx); err == nil {
			b.until = s.last
		}
		return err
	case b.until == 0:
		if s.replicas <= 1 || time.Since(b.counted) > r.cfg.Patience {
			b.until = s.last
		}
	case s.first > b.start+1 && s.replicas <= 1 && !r.feed.shared():
		return r.stillThere(ctx, s)
	}
	return nil
}

// stillThere recounts the stream's messages once it has dropped some that were counted. Otherwise a long backlog would
// reveal only at its end that they were not read.
func (r *reader) stillThere(ctx context.Context, s state) error {
	b, t := &r.backlog, r.cfg.Topic
	later, err := t.count(ctx, r.nc, r.partition, b.until+1)
	if err != nil {
		return err
	}
	all, err := t.count(ctx, r.nc, r.partition, r.seen+1)
	if err != nil {
		return err
	}
	sent, err := r.feed.consumer.delivered(ctx, r.nc)
	if err != nil {
		return err
	}
	// Messages in flight to this reader may already have been dropped. Messages that arrive between the requests can only
	// reduce the missing count.
	there := all - min(later, all) + sent + 1 - min(r.feed.expect, sent+1)
	if b.left <= there {
		return nil
	}
	b.widen(r.seen, max(s.first, r.seen+2))
	return r.fewer(ctx, b.left-there)
}
