package jetstream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// look checks the reader against its stream, every few seconds. moved reports that the position advanced without rows. A
// drained partition keeps up with the stream that it shares with others, so that dropping their old messages is not
// mistaken for its own loss.
func (r *reader) look(ctx context.Context) (moved bool, err error) {
	if r.flowing() {
		r.check = time.Now().Add(r.cfg.CheckInterval)
		return false, nil
	}
	r.looked, r.flow = time.Now(), flow{}
	r.check = r.looked.Add(r.cfg.CheckInterval)
	s, err := r.standing(ctx)
	if errors.Is(err, ErrNoTopic) {
		return false, r.gone()
	}
	if err == nil {
		r.hurry(s.forgets)
		if moved, err = r.compare(ctx, s); err == nil {
			err = r.weigh(ctx, s)
		}
		r.source.tell(r.partition)
		if err == nil && s.replicas == 1 && r.cfg.Topic.width() == 1 && !r.feed.detached() {
			r.flow = flow{r.feed.consumer.name, r.seen, r.feed.expect}
		}
	}
	if err == nil || decides(err) || ctx.Err() != nil {
		return moved, err
	}
	// The server does not respond, so nothing is known to be lost. Reading continues or waits.
	r.cfg.Log.Warn("timed out while checking the JetStream stream that stores the partition", "topic", r.cfg.Topic.Name, "partition", r.partition, "error", err)
	return false, nil
}

// maxSkippedChecks limits how many consecutive checks flowing can replace.
const maxSkippedChecks = 9

// flow is the progress of the only partition of an unreplicated stream, at the last check.
type flow struct {
	consumer        string
	seen, delivered uint64
}

// flowing reports whether the same consumer has delivered every sequence since the last check, up to the stream's end.
// A request would then reveal nothing.
func (r *reader) flowing() bool {
	before := r.flow
	r.flow.seen, r.flow.delivered = r.seen, r.feed.expect
	return before.consumer == r.feed.consumer.name && r.drained && r.backlog.left == 0 && r.seen > before.seen &&
		r.seen-before.seen == r.feed.expect-before.delivered && time.Since(r.looked) < (maxSkippedChecks+1)*r.cfg.CheckInterval
}

// quickLook is how often a reader checks a stream that drops messages and has several partitions. Messages that were
// dropped unread are detected once all partitions have been read up to there, and idle partitions advance only through
// these checks.
const quickLook = 500 * time.Millisecond

// hurry schedules the next check earlier.
func (r *reader) hurry(forgets bool) {
	if forgets && r.cfg.Topic.width() > 1 {
		soon := r.looked.Add(max(quickLook, time.Duration(r.cfg.Topic.Partitions)*4*time.Millisecond))
		if soon.Before(r.check) {
			r.check = soon
		}
	}
}

// decides reports whether an error is a definite result about the stream, as opposed to an unanswered request.
func decides(err error) bool {
	var lost *connector.DataLost
	return errors.As(err, &lost) || errors.Is(err, ErrUnfit) || errors.Is(err, ErrNoTopic) || errors.Is(err, errAnew) ||
		errors.Is(err, connector.ErrPermanent)
}

// errAnew means that the reader could not determine whether messages are missing before those it received. A new reader
// that starts at the last position can.
var errAnew = errors.New("the partition reader must restart from its last position")

func (r *reader) compare(ctx context.Context, s state) (moved bool, err error) {
	lost, err := r.changed(ctx, s)
	if err != nil {
		return false, err
	}
	if lost != nil {
		if s.incarnation != r.cfg.Topic.Incarnation {
			return false, lost
		}
		if err := r.skip(lost); err != nil {
			return false, err
		}
		return true, r.again(ctx, s)
	}
	if err := r.peek(ctx); err != nil || r.held != nil {
		if err == nil && time.Since(r.recounted) >= r.cfg.CheckInterval {
			r.recounted = time.Now()
			err = r.recount(ctx, s)
		}
		return false, err
	}
	if s.last <= r.seen {
		if err := r.rest(ctx, s, s.last); err != nil || r.drained {
			return false, err
		}
		r.drained = true // the messages reported as pending after the last one were dropped
		return true, nil
	}
	return r.keepUp(ctx, s)
}

// again continues reading in a stream that has been replaced.
func (r *reader) again(ctx context.Context, s state) error {
	r.skipRollback(s)
	if err := r.feed.start(ctx, r.beyond(s)); err != nil {
		return fmt.Errorf("%w: %w", errAnew, err)
	}
	r.held, r.backlog = nil, backlog{}
	r.seen = r.feed.last
	r.tally.open(r.partition, count{Since: r.seen}, r.seen, false, true)
	pos, err := r.positionAt(ctx, r.seen)
	r.pos = pos
	return err
}

// keepUp moves the position to the stream's end if the partition has nothing up to
// there that the reader does not have.
func (r *reader) keepUp(ctx context.Context, s state) (moved bool, err error) {
	if r.feed.replay.batches != nil {
		return false, nil
	}
	if !r.tally.all(s.last) {
		last, err := LastSequence(ctx, r.nc, r.cfg.Topic, r.partition)
		if err != nil {
			return false, err
		}
		if last > r.seen {
			return false, r.recount(ctx, s)
		}
		if there, err := r.nothingLeft(ctx, s); err != nil || there {
			return false, err
		}
		if err := r.feed.verifyGap(ctx, s.last, r.feed.gaps.end && !r.feed.seesAll()); err != nil {
			if err = r.feed.afterFailedCheck(ctx, err, leaderPause); errors.Is(err, errQuiet) {
				err = nil
			}
			return false, err
		}
	}
	r.backlog = backlog{}
	r.seen, r.drained = s.last, true
	r.pos = position{Incarnation: r.pos.Incarnation, Sequence: s.last, TimeNanos: s.lastStored}
	return true, nil
}

// nothingLeft determines why the stream has nothing for the partition between the last message read and its end: there was
// nothing, it is still in flight, or it was dropped.
func (r *reader) nothingLeft(ctx context.Context, before state) (onItsWay bool, err error) {
	if r.feed.detached() { // the feed soon returns to its own consumer, which can tell
		return true, nil
	}
	s, err := r.cfg.Topic.logInfo(ctx, r.nc)
	if err != nil || s.leader != before.leader { // a leader that took over in the meantime may have responded before it caught up
		return true, err
	}
	if err := r.passArchived(s.archive, r.owed(before.last+1), before.last); err != nil {
		return false, err
	}
	only := r.cfg.Topic.width() == 1
	if s.first > r.seen+1 {
		sent, err := r.feed.consumer.delivered(ctx, r.nc)
		if err != nil || sent >= r.feed.expect {
			return true, err
		}
		if only {
			if err := r.gap(ctx, r.owed(before.last+1), before.last); err != nil {
				return false, err
			}
		}
	}
	if b := &r.backlog; b.left > 0 {
		if s.replicas > 1 && b.until == 0 {
			return true, nil // the replica that was counted may be ahead
		}
		b.widen(r.seen, before.last+1)
		return false, r.fewer(ctx, b.left)
	}
	return false, r.rest(ctx, s, before.last)
}

// rest records that the partition has been read up to last, which was the stream's end.
func (r *reader) rest(ctx context.Context, s state, last uint64) error {
	r.tally.rest(r.partition, last)
	if err := r.weigh(ctx, s); err != nil {
		return err
	}
	r.tally.anew(last)
	return nil
}

// weigh checks whether any partition is missing messages, up to the sequence that all have reached. The first reader to
// detect a loss reports it.
func (r *reader) weigh(ctx context.Context, s state) error {
	missing, behind, upTo := r.tally.missing()
	if missing == 0 || !s.dropped(behind) {
		return nil
	}
	if r.cfg.OnDataLost == connector.SkipLoss && !r.tally.leads() {
		return nil // another task logs the warning, once
	}
	notes, err := r.cfg.Topic.notes(ctx, r.nc)
	if err != nil {
		return err
	}
	r.tally.tell(r.partition, missing)
	if notes {
		return nil
	}
	return r.skip(r.unread(behind+1, upTo, missing))
}
