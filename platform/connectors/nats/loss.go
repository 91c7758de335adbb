package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

// errRewound makes the reader reconnect at its new position.
var errRewound = errors.New("the stream was recreated or rolled back")

func (f *streamFeed) refresh(ctx context.Context) error {
	arrived := buffered(f.consumer.sub)
	state, err := f.info(ctx, f.source.stream)
	if err == nil {
		f.state, f.stateTime, f.covered = state, time.Now(), arrived
	}
	return err
}

// stateAfterDelivery returns a state of the stream that is newer than the current delivery.
func (f *streamFeed) stateAfterDelivery(ctx context.Context) (_ *jetstream.StreamState, err error) {
	if f.covered == 0 {
		err = f.refresh(ctx)
		f.covered++
	}
	return &f.state.State, err
}

// checkAnchor verifies that the stream still contains the same matching messages from the anchor to the position.
func (f *streamFeed) checkAnchor(ctx context.Context, d *delivery) error {
	var diverged bool
	switch {
	case d.sequence < f.at.Anchor, d.sequence == f.at.Anchor && f.at.AnchorTime == 0:
		return nil // the consumer is on a replica that is behind
	case d.subject != "" && d.sequence <= f.at.Last:
		diverged = d.sequence != f.at.Anchor || d.time != f.at.AnchorTime
	case f.verify:
		state, err := f.stateAfterDelivery(ctx)
		if err != nil {
			return err
		}
		diverged = state.FirstSeq <= f.at.Anchor && state.NumDeleted == 0 // another subject has its sequence number
	}
	if f.verify = false; diverged {
		return cmp.Or(f.rewind(), errRewound)
	}
	return nil
}

// checkGap examines the sequence numbers between the position and a delivery.
func (f *streamFeed) checkGap(ctx context.Context, d *delivery) error {
	through := d.sequence
	if d.subject != "" {
		through--
	}
	if !f.at.started && f.hold != nil && f.hold.Origin != 0 && f.hold.Origin <= through { // retention can overtake CheckHistory
		state, err := f.stateAfterDelivery(ctx)
		if err == nil && state.FirstSeq > f.hold.Origin {
			f.fetch.Skipped = &connector.DataLost{Split: f.source.stream, From: f.hold.Origin, To: through, Reason: "the messages were removed before they were replayed"}
		}
		return err
	}
	if !f.at.started || through == f.at.Last || f.filtered && !d.shrunk && (d.awaited || f.consumer.keep) {
		return nil
	}
	state, err := f.stateAfterDelivery(ctx)
	switch {
	case err != nil:
		return err
	case f.passesFirst():
		return f.lose(min(through, state.FirstSeq-1))
	case !f.filtered && through > f.at.Existing && !leavesGaps(&f.state.Config):
		if err = f.lose(through); err == nil {
			f.at.Deleted = state.NumDeleted
		}
		return err
	}
	return f.checkDeletions(ctx)
}

// passesFirst reports whether unread messages can have preceded the stream's first one. A mirror adopts the sequence numbers of its
// origin, so its first message can have any number.
func (f *streamFeed) passesFirst() bool {
	c, state := &f.state.Config, &f.state.State
	if f.at.Last+1 >= state.FirstSeq {
		return false
	}
	expires := c.MaxAge > 0 && time.Since(f.state.Created) > c.MaxAge
	full := c.MaxMsgs > 0 && state.Msgs >= uint64(c.MaxMsgs) || c.MaxBytes > 0 && state.Bytes >= uint64(c.MaxBytes)/2
	return c.Mirror == nil || f.at.AnchorTime != 0 || expires || full
}

// checkDeletions applies on_data_lost if unread messages were deleted from the middle of a stream that has no gaps by design.
func (f *streamFeed) checkDeletions(ctx context.Context) error {
	at, deleted := &f.at, f.state.State.NumDeleted
	if deleted == 0 || deleted == at.Deleted || leavesGaps(&f.state.Config) {
		at.Deleted = deleted
		return nil
	}
	details, err := f.info(ctx, f.source.stream, jetstream.WithDeletedDetails(true))
	if err != nil {
		return err
	}
	unread := slices.DeleteFunc(details.State.Deleted, func(n uint64) bool { return n <= at.Last || n <= at.Existing && deleted < at.Deleted })
	if len(unread) > 0 {
		if err := f.skip(f.removed(slices.Min(unread), slices.Max(unread))); err != nil {
			return err
		}
	}
	at.Deleted = details.State.NumDeleted
	return nil
}

// leavesGaps reports whether a stream lacks sequence numbers by design.
func leavesGaps(c *jetstream.StreamConfig) bool {
	return c.Retention != jetstream.LimitsPolicy || c.MaxMsgsPerSubject > 0 || c.AllowRollup || c.AllowMsgTTL || c.Mirror != nil
}

// removed describes the loss of messages within a range of sequence numbers.
func (f *streamFeed) removed(from, to uint64) *connector.DataLost {
	lost := &connector.DataLost{From: from, To: to, Reason: "the messages were removed from the stream before they were read"}
	if f.filtered {
		lost.Reason += ", and NATS does not record whether they matched the subject filter"
	}
	return lost
}

// lose applies on_data_lost to the messages from the position through a sequence number.
func (f *streamFeed) lose(through uint64) error {
	lost := f.removed(f.at.Last+1, through)
	if !f.filtered && f.source.splits == 1 {
		lost.Messages = through - f.at.Last
	}
	err := f.skip(lost)
	if err == nil {
		f.at.Last = through
	}
	return err
}

// rewind applies on_data_lost to a stream with another history. Reading continues with the messages that are newer than
// the anchor.
func (f *streamFeed) rewind() error {
	err := f.skip(&connector.DataLost{From: f.at.Last + 1, Reason: fmt.Sprintf("%v after it was read up to sequence %d", errRewound, f.at.Last)})
	if err == nil {
		f.at = position{AnchorTime: f.at.AnchorTime, Created: f.state.Created.UnixNano(), Deleted: f.state.State.NumDeleted}
	}
	return err
}

func (f *streamFeed) skip(lost *connector.DataLost) error {
	if lost.Split = f.source.stream; !f.source.skipLoss {
		return connector.Unrecoverable(lost)
	}
	f.fetch.Skipped, f.fetch.Advanced = lost, true
	return nil
}
