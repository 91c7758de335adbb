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
		return true, nil
	case !r.drained || r.held != nil:
		return false, nil
	}
	next := max(r.start.sequence, r.feed.last+1, r.pos.next())
	m, found, err := r.cfg.Topic.shardOf(r.partition).message(ctx, r.nc, messageQuery{Sequence: next, Next: r.cfg.Topic.PartitionFilter(r.partition)})
	if err != nil {
		return false, err
	}
	r.drained = !found || m.Sequence > r.last || m.Time.Before(r.start.time)
	return r.drained, nil
}
