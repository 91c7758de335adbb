package jetstream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// Pauses between two questions about a stream whose answer cannot be believed yet.
const (
	firstDoubt   = 20 * time.Millisecond
	longestDoubt = 500 * time.Millisecond
)

// standing asks how the stream stands, until the answer can be believed. A stream
// that is not there may be on its way back, after a restart of its server; and the
// leader of a replicated one may still have to apply what the copy that the reader
// follows has given. Neither is a loss, nor a new stream that could be read anew.
func (r *reader) standing(ctx context.Context) (state, error) {
	began := time.Now()
	retry := backoff.Policy{Initial: firstDoubt, Max: longestDoubt}.Start()
	for {
		s, err := r.cfg.Topic.logInfo(ctx, r.nc)
		if err == nil {
			r.replicated = s.replicas > 1
		}
		behind := err == nil && s.replicas > 1 && s.incarnation == r.pos.Incarnation && s.last < max(r.pos.reach(), r.seen)
		gone := errors.Is(err, ErrNoTopic)
		if behind && s.leader == "" {
			gone, began = true, time.Now() // however long it takes
		}
		if !behind && !gone || time.Since(began) > r.cfg.Patience {
			return s, err
		}
		if !retry.Wait(ctx) {
			return s, context.Cause(ctx)
		}
	}
}

// verify checks that the stream holds what follows the position, and says where to
// read on, behind the gap if there is one and the configuration skips it, and where
// the stream ends.
func (r *reader) verify(ctx context.Context) (from startAt, end uint64, err error) {
	s, err := r.standing(ctx)
	if errors.Is(err, ErrNoTopic) {
		return from, 0, r.gone()
	}
	if err != nil {
		return from, 0, err
	}
	lost, err := r.loss(ctx, s)
	if err != nil || lost == nil {
		return startAt{sequence: r.pos.next()}, s.last, err
	}
	if s.incarnation != r.cfg.Topic.Incarnation {
		return from, 0, lost // not even the catalog knows this stream
	}
	if s.archive != nil && r.cfg.OnDataLost == connector.SkipLoss {
		if changed, err := r.changed(ctx, s); changed == nil { // the reader reports the loss when it passes the range
			return startAt{sequence: r.pos.next()}, s.last, err
		}
	}
	r.skipRollback(s)
	return r.beyond(s), s.last, r.skip(lost)
}

// loss compares the position with the stream, when nothing is on its way from there.
func (r *reader) loss(ctx context.Context, s state) (*connector.DataLost, error) {
	lost, err := r.changed(ctx, s)
	switch next := r.pos.next(); {
	case err != nil || lost != nil:
	case s.archive != nil:
		lost = r.cfg.Topic.archiveLoss(s.archive, r.partition, next, s.last, r.pos.Base)
	case s.first > next:
		lost = r.overtaken(next, s.first-1, s, behindCheckpoint)
	}
	return lost, err
}

// changed tells whether this is another stream than the position is of, or one that
// has lost its end.
func (r *reader) changed(ctx context.Context, s state) (*connector.DataLost, error) {
	p := r.pos
	switch {
	case s.incarnation != r.cfg.Topic.Incarnation || p.Incarnation != s.incarnation:
		return r.recreated(s), nil
	case s.last < p.reach():
		return r.lost(s.last+1, p.reach(), fmt.Sprintf("stream %s ends at sequence %d, before position %d", r.cfg.Topic.Stream, s.last, p.reach())), nil
	}
	return r.reusedSequence(ctx, s)
}

// beyond says where reading goes on when a loss is skipped: nothing that was read
// comes again, and nothing that is there is left out.
func (r *reader) beyond(s state) startAt {
	p := r.pos
	switch {
	case p.Incarnation != s.incarnation || p.TimeNanos != 0 && s.created > p.TimeNanos:
		return startAt{sequence: max(s.first, 1)} // a new stream: all of it is new
	case s.first > p.next():
		return startAt{sequence: s.first}
	case p.TimeNanos != 0: // it was put back to an earlier state, and has perhaps gone on since
		return startAt{time: time.Unix(0, p.TimeNanos+1)}
	case p.Clear > p.Sequence: // the partition had no message after the position
		return startAt{sequence: min(p.Sequence, s.last) + 1}
	}
	return startAt{sequence: s.last + 1}
}

// skip passes a loss on, or notes it if the configuration reads on behind it.
func (r *reader) skip(lost *connector.DataLost) error {
	if r.cfg.OnDataLost != connector.SkipLoss {
		return lost
	}
	r.cfg.Log.Warn("skipped lost records because the source is configured to tolerate data loss", "topic", r.cfg.Topic.Name, "partition", r.partition,
		"from", lost.From, "to", lost.To, "reason", lost.Reason)
	r.skipped = lost
	return nil
}

func (r *reader) lost(from, to uint64, why string) *connector.DataLost {
	return r.cfg.Topic.lost(r.partition, from, to, why)
}

func (r *reader) overtaken(from, to uint64, s state, why string) *connector.DataLost {
	lost := r.lost(from, to, fmt.Sprintf("stream %s starts at sequence %d: %s", r.cfg.Topic.Stream, s.first, why))
	if r.cfg.Topic.width() == 1 && from <= to { // otherwise the range includes other partitions
		lost.Messages = to - from + 1
	}
	return lost
}

func (r *reader) recreated(s state) *connector.DataLost {
	what := "topic " + r.cfg.Topic.Name
	if s.incarnation != r.cfg.Topic.Incarnation {
		what = "stream " + r.cfg.Topic.Stream + " of " + what
	}
	return r.lost(r.pos.Sequence+1, 0, what+" was recreated, so the stored position refers to records that no longer exist")
}

func (r *reader) gone() error {
	return r.lost(r.pos.Sequence+1, 0, fmt.Sprintf("stream %s no longer exists", r.cfg.Topic.Stream))
}
