package jetstream

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
)

// finished reports whether a bounded reader has returned all of its messages.
//
// A consumer can be drained before the end for two reasons: the remaining messages were removed or precede its start, or its
// replica has not received them yet. Only the stream's leader can tell these apart.
func (r *reader) finished(ctx context.Context) (bool, error) {
	switch {
	case r.cfg.Bound != connector.UntilEnd:
		return false, nil
	case r.pos.Sequence >= r.last && r.pos.Row == 0:
		return r.verifyRest(ctx)
	case !r.drained || r.held != nil:
		return false, nil
	}
	unread, err := r.storedFrom(ctx, max(r.start.sequence, r.feed.last+1, r.pos.next()))
	if err != nil {
		return false, err
	}
	if r.drained = !unread; unread {
		return false, nil
	}
	return r.verifyRest(ctx)
}

// storedFrom reports whether the leader has a message from a sequence to the reader's end that does not precede its start time.
// It tries the first message, and then searches for the last one.
func (r *reader) storedFrom(ctx context.Context, first uint64) (bool, error) {
	for probe, last := first, r.last; first <= last; probe = first + (last-first)/2 {
		m, found, err := r.cfg.Topic.shardOf(r.partition).nextMessage(ctx, r.nc, r.partition, probe)
		switch {
		case err != nil:
			return false, err
		case !found || m.Sequence > last:
			last = probe - 1
		case m.Time.Before(r.start.time):
			first = m.Sequence + 1
		default:
			return true, nil
		}
	}
	return false, nil
}
