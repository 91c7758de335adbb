package jetstream

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// replay is the part of a feed that reads from the archive, and that returns there when the archiver overtakes the consumer.
type replay struct {
	watch *streamWatch
	// archive is the version that accounts for the sequences before the last delivered message. It is nil until one is needed.
	archive *topicarchive.Archive
	current *topicarchive.Archive // the same for the next message

	batches <-chan topicarchive.Batch // nil while the feed uses its consumer
	cancel  context.CancelFunc
	ready   []topicarchive.Message
	left    uint64 // messages of the archive

	verified   int       // the number of queued messages that arrived before the last check
	unverified *nats.Msg // a message whose check has failed
}

func (r *replay) start(ctx context.Context, partition int, at logStart) {
	ctx, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	r.batches, r.left = at.archive.Read(ctx, partition, at.sequence), at.archived
}

func (r *replay) stop() {
	if r.batches != nil {
		r.cancel()
	}
	r.batches, r.ready, r.left, r.verified, r.unverified = nil, nil, 0, 0, nil
}

// base returns position.Base for a reader that has just started.
func (r *replay) base() uint64 {
	if r.current == nil {
		return 0
	}
	return r.current.Compaction.Through
}

// detached reports whether the feed has no consumer of its own.
func (f *feed) detached() bool { return f.shared() || f.replay.batches != nil }

// pending returns the number of messages that follow the start of a new feed.
func (f *feed) pending() uint64 { return f.replay.left + f.consumer.pending }

// nextArchived is next for a feed that reads from the archive.
func (f *feed) nextArchived(ctx context.Context, wait time.Duration) (*nats.Msg, delivery, error) {
	r := &f.replay
	for len(r.ready) == 0 {
		if err := f.awaitArchived(ctx, wait); err != nil {
			return nil, delivery{}, err
		}
	}
	m := &r.ready[0]
	r.ready, r.left, r.archive, f.last = r.ready[1:], r.left-1, r.current, m.Sequence
	d := delivery{stream: m.Sequence, timeNanos: m.TimeNanos, pending: max(f.pending(), 1)}
	// Only a new start shows whether the partition is drained. After a failure, receive starts again.
	if r.left == 0 && f.start(ctx, startAt{sequence: f.last + 1}) == nil {
		d.pending = f.pending()
	}
	return &nats.Msg{Subject: m.Subject, Header: m.Header, Data: m.Data}, d, nil
}

func (f *feed) awaitArchived(ctx context.Context, wait time.Duration) error {
	r := &f.replay
	var batch topicarchive.Batch
	var ok bool
	select {
	case batch, ok = <-r.batches:
	default:
		if wait <= 0 {
			return errQuiet
		}
		f.timer.Reset(wait)
		select {
		case batch, ok = <-r.batches:
		case <-f.timer.C:
			return errQuiet
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if !ok {
		batch.Err = &topicarchive.ReadError{Object: r.current.Dir + r.current.Name, Err: topicarchive.ErrDamaged}
	}
	if r.ready = batch.Messages; batch.Err == nil {
		return nil
	}
	failed := r.current.Name
	if r.stop(); !errors.Is(batch.Err, blob.ErrNotFound) {
		return batch.Err
	}
	if err := f.start(ctx, startAt{sequence: f.last + 1}); err != nil || r.current.Name == failed {
		return errors.Join(batch.Err, err)
	}
	return errQuiet // a later version has replaced the object
}

// checkTrimmed returns nil if the consumer has not skipped archived messages before m. A consumer skips them silently, and
// the gap looks like the messages of other partitions. One request covers all messages that have arrived before it.
func (f *feed) checkTrimmed(ctx context.Context, m *nats.Msg, d delivery, wait time.Duration) error {
	r := &f.replay
	if r.verified > 0 || d.stream == f.last+1 {
		return nil
	}
	if r.verified = len(f.msgs) + 1; !r.watch.mayBeTiered() {
		return nil
	}
	a, err := f.topic.archiveFrom(ctx, f.nc, f.last+1)
	switch {
	case err != nil:
		if r.verified, r.unverified = 0, m; decides(err) || errors.As(err, new(*topicarchive.ReadError)) && ctx.Err() == nil {
			return err
		}
		if wait > 0 && !backoff.Sleep(ctx, leaderPause) {
			return context.Cause(ctx)
		}
		return errQuiet
	case a == nil:
		return nil
	case a.Total.Extent(f.partition).Last > f.last:
		return f.restart(ctx)
	}
	r.current = a
	return nil
}

// checkIdle restarts a feed whose remaining messages have all moved to the archive, so that its consumer stays silent.
func (f *feed) checkIdle(ctx context.Context) error {
	// An untiered topic must not cost a request, and the periodic checks of its readers reveal a conversion.
	if w := f.replay.watch; w == nil || w.untiered.Load() != nil && f.sharing.fanout != nil {
		return nil
	}
	if a, _ := f.topic.archiveFrom(ctx, f.nc, f.last+1); a != nil && a.Total.Extent(f.partition).Last > f.last {
		return f.restart(ctx)
	}
	return nil
}
