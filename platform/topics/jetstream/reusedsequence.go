package jetstream

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// A server that comes back with older data assigns the lost sequence numbers again, so a stream can be as long as before and
// still contain other messages. A position has two claims that reveal this: the time of the message at Sequence, and that
// the partition has no message after Sequence and up to Clear.

// reusedSequence reports a loss if the stream contradicts the reader's position.
func (r *reader) reusedSequence(ctx context.Context, s state) (_ *connector.DataLost, err error) {
	p, topic := r.pos, r.cfg.Topic
	if s.archive != nil && p.reach() <= s.archive.Last { // an archive is not rolled back, so one check is enough
		if r.feed != nil && (r.confirmed == p.reach() || r.feed.replay.batches != nil) {
			return nil, nil
		}
		defer func() {
			if err == nil {
				r.confirmed = p.reach()
			}
		}()
	}
	if p.TimeNanos != 0 && p.Sequence >= max(s.first, 1) {
		m, ok, err := topic.messageAt(ctx, r.nc, r.partition, p.Sequence)
		if err != nil {
			return nil, err
		}
		if ok && m.Time.UnixNano() != p.TimeNanos {
			return r.lost(p.next(), 0, fmt.Sprintf("message %d of stream %s was stored at %s, not at %s: the stream was recreated or restored",
				p.Sequence, topic.Stream, m.Time.UTC().Format(time.RFC3339Nano), time.Unix(0, p.TimeNanos).UTC().Format(time.RFC3339Nano))), nil
		}
	}
	if p.Clear <= p.Sequence {
		return nil, nil
	}
	m, ok, err := topic.nextMessage(ctx, r.nc, r.partition, p.Sequence+1)
	if err != nil || !ok || m.Sequence > p.Clear {
		return nil, err
	}
	return r.lost(m.Sequence, 0, fmt.Sprintf("message %d of stream %s belonged to another partition: the stream was recreated or restored", m.Sequence, topic.Stream)), nil
}

// confirmRestart reports whether the feed's new consumer reads the stream that the position refers to. Its first message
// would replace the position, and thereby hide a rollback. The reader's next check handles a loss or an error.
func (r *reader) confirmRestart(ctx context.Context) bool {
	var lost *connector.DataLost
	s, err := r.standing(ctx)
	if err == nil {
		lost, err = r.changed(ctx, s)
	}
	switch {
	case err != nil:
		backoff.Sleep(ctx, longestDoubt)
	case lost != nil:
		r.check = time.Time{}
	default:
		r.feed.restarted = false
	}
	return !r.feed.restarted
}

// positionAt returns the position after a message that the reader has skipped. If the request fails, it lacks the time.
func (r *reader) positionAt(ctx context.Context, sequence uint64) (position, error) {
	p := position{Incarnation: r.cfg.Topic.Incarnation, Sequence: sequence}
	if sequence == 0 {
		return p, nil
	}
	m, ok, err := r.cfg.Topic.message(ctx, r.nc, messageQuery{Sequence: sequence})
	if ok {
		p.TimeNanos = m.Time.UnixNano()
	}
	return p, err
}
