package nats

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/messaging"
	"github.com/weirstream/weir/platform/store/jsdomain"
	"github.com/weirstream/weir/platform/store/natslimits"
)

// follower reads a stream by sequence number, so it needs no acknowledgments.
type follower struct {
	*server
	nc       *nats.Conn
	stream   jetstream.Stream
	filtered bool
	onLoss   connector.LostPolicy
	gap      *connector.DataLost // skipped and not reported yet
	messages jetstream.MessagesContext
	pending  uint64
	last     uint64 // the sequence number after which reading continues
	stored   int64  // when that message was stored, in nanoseconds; 0: unknown
	started  bool   // false until last is known: reading starts at the oldest message
}

func (s *server) follow(ctx context.Context, stream, subject, start string, from messaging.StartPosition, onLoss connector.LostPolicy) (messaging.Inbox, error) {
	nc, err := s.connect()
	if err != nil {
		return nil, err
	}
	f := &follower{server: s, nc: nc, filtered: subject != "", onLoss: onLoss, stored: from.Stored}
	if err := f.open(ctx, stream, subject, start, from.Place); err != nil {
		nc.Close()
		return nil, s.explain(err)
	}
	return f, nil
}

func (f *follower) open(ctx context.Context, name, subject, start, place string) error {
	js, err := jsdomain.New(f.nc)
	if err != nil {
		return err
	}
	if f.stream, err = js.Stream(ctx, name); err != nil {
		return err
	}
	about := f.stream.CachedInfo()
	if place != "" {
		if f.last, err = strconv.ParseUint(place, 10, 64); err != nil {
			return fmt.Errorf("%w: invalid stream position %q", connector.ErrPermanent, place)
		}
		if f.started = f.last <= about.State.LastSeq && f.last+1 >= about.State.FirstSeq && !f.recreated(about); !f.started {
			if err := f.lost(about); err != nil {
				return err
			}
		}
	} else if start == latest {
		f.last, f.started = about.State.LastSeq, true
	}
	cfg := jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverAllPolicy}
	if f.filtered {
		cfg.FilterSubjects = []string{subject}
	}
	if f.started {
		cfg.DeliverPolicy, cfg.OptStartSeq = jetstream.DeliverByStartSequencePolicy, f.last+1
		if f.stored != 0 { // Receive verifies that the stream still has the same message there
			cfg.OptStartSeq = f.last
		}
	}
	consumer, err := js.OrderedConsumer(ctx, name, cfg)
	if err != nil {
		return err
	}
	info, err := consumer.Info(ctx)
	if err != nil {
		return err
	}
	f.pending = info.NumPending
	f.messages, err = consumer.Messages(natslimits.PullMaxMessages(consumer, jetstream.DefaultMaxMessages))
	return err
}

// recreated reports whether the oldest message of the stream is newer than a message that was read at or after it.
func (f *follower) recreated(about *jetstream.StreamInfo) bool {
	return f.stored != 0 && about.State.Msgs > 0 && about.State.FirstSeq <= f.last && about.State.FirstTime.UnixNano() > f.stored
}

// lost applies the on_data_lost policy.
func (f *follower) lost(about *jetstream.StreamInfo) error {
	state := about.State
	lost := &connector.DataLost{Split: about.Config.Name, From: f.last + 1, To: max(state.FirstSeq, 1) - 1,
		Reason: fmt.Sprintf("the stream contains messages %d to %d, but the last message read was %d: messages were deleted before they were read, or the stream was recreated", state.FirstSeq, state.LastSeq, f.last)}
	if f.onLoss != connector.SkipLoss {
		return database.Unrecoverable(lost)
	}
	if !f.filtered && state.FirstSeq > lost.From {
		lost.Messages = state.FirstSeq - lost.From
	}
	f.gap = lost
	return nil
}

// TakeGap implements messaging.GapReporter.
func (f *follower) TakeGap() *connector.DataLost {
	gap := f.gap
	f.gap = nil
	return gap
}

// checkGap fails if messages between the previous one and next were removed from the head of the stream, or if the
// stream was recreated. Gaps that a subject filter or the deletion of individual messages leaves are not a loss. With a
// filter, a gap is examined only if the number of pending messages has dropped by more than this message.
func (f *follower) checkGap(ctx context.Context, m *jetstream.MsgMetadata, wasPending uint64) error {
	next := m.Sequence.Stream
	adjacent := next == f.last+1 || f.filtered && next > f.last && m.NumPending+1 >= wasPending
	if !f.started || adjacent && m.Sequence.Consumer > 1 { // the client replaces a consumer that was deleted with its stream
		return nil
	}
	about, err := f.stream.Info(ctx)
	if err != nil {
		return f.explain(err)
	}
	if f.recreated(about) || !adjacent && (next <= f.last || f.last+1 < about.State.FirstSeq) {
		return f.lost(about)
	}
	return nil
}

// Receive returns the next message.
func (f *follower) Receive(ctx context.Context) (messaging.Message, error) {
	m, err := f.messages.Next(jetstream.NextContext(ctx))
	if err != nil {
		return messaging.Message{}, f.explain(err)
	}
	about, err := m.Metadata()
	if err != nil {
		return messaging.Message{}, err
	}
	wasPending := f.pending
	if f.pending = about.NumPending; about.Sequence.Stream == f.last && about.Timestamp.UnixNano() == f.stored {
		return messaging.Message{}, messaging.ErrAdvanced
	}
	if err := f.checkGap(ctx, about, wasPending); err != nil {
		return messaging.Message{}, err
	}
	f.last, f.stored, f.started = about.Sequence.Stream, about.Timestamp.UnixNano(), true
	return messaging.Message{Record: record(m.Data(), m.Headers(), about.Timestamp), Sequence: f.last, Stored: f.stored}, nil
}

// Place implements messaging.PositionReporter. With start set to latest, it is known before the first message arrives.
func (f *follower) Place() string {
	if !f.started {
		return ""
	}
	return strconv.FormatUint(f.last, 10)
}

// Waits reports whether more messages are available.
func (f *follower) Waits() bool { return f.pending > 0 }

// Ack does nothing.
func (f *follower) Ack(uint64) error { return nil }

// Close closes the connection.
func (f *follower) Close() {
	f.messages.Stop()
	f.nc.Close()
}
