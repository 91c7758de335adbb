package nats

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

const (
	// A position that only other subjects have advanced is checkpointed when checkpointAt of the retention is used. A sleeping
	// pipeline is woken for that at wakeAt. Doing either immediately would keep the pipeline awake.
	checkpointAt = 0.25
	wakeAt       = 0.5
	// stateInterval is the minimum time between the periodic requests for a stream's state.
	stateInterval = time.Second
)

// streamFeed reads one split of a stream by sequence number.
type streamFeed struct {
	*reader
	source   *source
	split    int
	hold     *position
	consumer *consumer
	end      *uint64 // the last sequence number to read; nil if there is none
	opened   uint64  // the stream's last sequence number when the consumer was created
	filtered bool    // some sequence numbers belong to messages that the consumer does not receive
	verify   bool    // the next delivery should be the anchor

	state     *jetstream.StreamInfo
	stateTime time.Time
	covered   uint64 // the number of deliveries, from the current one on, that arrived before state was requested

	saved        uint64 // the position when a checkpoint was last requested
	unsavedSince time.Time
}

func (f *streamFeed) start(ctx context.Context) (err error) {
	s := f.source
	if f.state, err = f.info(ctx, s.stream); err != nil {
		return err
	}
	if err := s.checkRetention(f.state); err != nil {
		return err
	}
	f.filtered = s.subject != "" && s.subject != ">" && (!slices.Equal(f.state.Config.Subjects, []string{s.subject}) || len(f.state.Config.Sources) > 0)
	if m := f.state.Config.Mirror; m != nil && (m.FilterSubject != "" || len(m.SubjectTransforms) > 0) {
		f.filtered = true
	}
	s.sleepless.Store(!retainsUnread(f.state) || !s.sleep && !safeToSleep(&f.state.Config, f.filtered))
	f.saved, f.covered, f.opened = f.at.Last, 0, f.state.State.LastSeq
	if err := f.resume(ctx); err != nil {
		return err
	}
	if !s.bounded {
		f.at.End = nil
	} else if f.at.End == nil {
		f.at.End = new(f.opened)
	}
	if f.end = f.at.End; f.hold != nil {
		f.end = new(min(f.hold.Last, f.opened))
	}
	heartbeat := idleHeartbeat
	if f.end != nil {
		heartbeat = boundedHeartbeat
	}
	f.consumer, err = f.consume(ctx, f.state, f.consumerConfig(), heartbeat)
	return err
}

// resume compares the position with the stream, or selects the start position.
func (f *streamFeed) resume(ctx context.Context) (err error) {
	at, state := &f.at, &f.state.State
	first := !at.started && at.Created == 0
	if at.diverged(f.state) {
		err = f.rewind()
	} else if at.started && f.passesFirst() {
		err = f.lose(state.FirstSeq - 1)
	}
	if err != nil {
		return err
	}
	if at.Created == 0 {
		at.Existing = state.LastSeq
		at.Deleted = state.NumDeleted
	} else if err := f.checkDeletions(ctx); err != nil {
		return err
	}
	if first && f.source.latest || !at.started && state.Msgs == 0 {
		at.started, at.Last, at.Anchor, at.AnchorTime = true, state.LastSeq, state.LastSeq, 0
	}
	at.Created = f.state.Created.UnixNano()
	return nil
}

// consumerConfig starts at the anchor. Any other message up to the position then proves a rollback.
func (f *streamFeed) consumerConfig() jetstream.ConsumerConfig {
	cfg := jetstream.ConsumerConfig{FilterSubject: f.source.subject}
	switch f.verify = f.at.started && f.at.AnchorTime != 0; {
	case f.verify:
		cfg.DeliverPolicy, cfg.OptStartSeq = jetstream.DeliverByStartSequencePolicy, f.at.Anchor
	case f.at.started:
		cfg.DeliverPolicy, cfg.OptStartSeq = jetstream.DeliverByStartSequencePolicy, f.at.Anchor+1
	case f.at.AnchorTime != 0: // see rewind
		cfg.DeliverPolicy, cfg.OptStartTime = jetstream.DeliverByStartTimePolicy, new(time.Unix(0, f.at.AnchorTime+1))
	}
	return cfg
}

func (f *streamFeed) ended() bool { return f.end != nil && f.at.Last >= *f.end }

func (f *streamFeed) fill(ctx context.Context) error {
	limit := fetchsize.From(ctx)
	for more := f.drained || f.backlog() > 0; more && !f.ended(); {
		d, err := f.consumer.next(ctx)
		if err == nil {
			err = f.accept(ctx, &d)
		}
		if err != nil {
			return err
		}
		f.covered = max(f.covered, 1) - 1
		more = (f.consumer.pending > 0 || buffered(f.consumer.sub) > 0) && !f.full(limit)
	}
	switch {
	case !f.ended():
		return f.requestCheckpoint(ctx)
	case f.hold == nil:
		return io.EOF
	}
	if f.fetch.Hold = connector.AtHold; f.at.Anchor > f.hold.Last && f.at.AnchorTime != 0 {
		f.fetch.Hold = connector.PastHold
	}
	return nil
}

// accept advances the position to a delivery.
func (f *streamFeed) accept(ctx context.Context, d *delivery) error {
	if err := f.checkAnchor(ctx, d); err != nil || d.sequence <= f.at.Last {
		return err
	}
	if f.end != nil && d.sequence >= *f.end && f.hold == nil && f.state.Config.MaxMsgsPerSubject > 0 {
		*f.end = d.sequence + min(f.consumer.pending, 1) // later messages may have replaced unread ones
	}
	if f.end != nil && d.sequence > *f.end {
		d.message = message{sequence: *f.end}
	}
	if err := f.checkGap(ctx, d); err != nil {
		return err
	}
	at := &f.at
	if !at.started {
		at.Anchor, at.AnchorTime = d.sequence, 0
	}
	read := at.wasRead(&d.message)
	if at.started, at.Last = true, d.sequence; d.subject == "" {
		return nil
	}
	at.Anchor, at.AnchorTime, at.Origin = d.sequence, d.time, cmp.Or(at.Origin, d.sequence)
	if n := f.source.splits; read || n > 1 && splitOf(d.subject, n) != f.split || d.header.Get(markerHeader) != "" { // the server marks expired subjects
		f.fetch.Advanced = true
		f.fetch.Bytes += len(d.subject) // bounds a fetch that has no rows
		return nil
	}
	f.fetch.Stored = d.time / 1000
	f.add(&d.message)
	return nil
}

// requestCheckpoint keeps the checkpointed position within the stream while only other subjects receive messages.
func (f *streamFeed) requestCheckpoint(ctx context.Context) error {
	switch {
	case f.at.Last == f.saved, f.count() > 0, f.fetch.Advanced:
	case f.saved < f.opened: // the pipeline may have been woken for this
		f.fetch.Advanced = true
	case time.Since(f.stateTime) < stateInterval:
		return nil
	default:
		if f.unsavedSince.IsZero() {
			f.unsavedSince = time.Now()
		}
		if err := f.refresh(ctx); err != nil || retentionUsed(f.state, f.saved, time.Since(f.unsavedSince)) < checkpointAt {
			return err
		}
		f.fetch.Advanced = true
	}
	f.saved, f.unsavedSince = f.at.Last, time.Time{}
	return nil
}

func (f *streamFeed) backlog() uint64 {
	if f.at.Last < f.opened || buffered(f.consumer.sub) > 0 && !f.drained {
		return max(f.consumer.pending, 1)
	}
	return f.consumer.pending
}

func (f *streamFeed) stop() { f.consumer.stop() }
