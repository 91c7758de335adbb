package jetstream

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// allPartitions selects every partition in PartitionFilter.
const allPartitions = -1

// tailPoll is how long Tail waits for a message before it checks its consumer.
const tailPoll = time.Second

// Offset addresses a record of a topic. Records are ordered by sequence number and row across all partitions.
type Offset struct {
	// Incarnation identifies the stream, which can be the topic's backfilled prefix.
	Incarnation uint64
	// Sequence 0 means the earliest retained record.
	Sequence uint64
	Row      int
	// Base is position.Base.
	Base uint64
}

// Earliest returns the offset of the first retained record.
func (t Topic) Earliest() Offset {
	if t.Begins != nil {
		return Offset{Incarnation: t.Begins.Incarnation}
	}
	return Offset{Incarnation: t.Incarnation}
}

// End returns the offset that follows the last record.
func (t Topic) End(ctx context.Context, nc *nats.Conn) (Offset, error) {
	t = t.Normalize()
	end := Offset{Incarnation: t.Incarnation, Sequence: 1}
	if empty, err := Empty(ctx, nc, t); err != nil || empty {
		return end, err
	}
	s, err := t.streamInfo(ctx, nc)
	end.Sequence += s.last
	return end, err
}

// TailOptions configures Tail.
type TailOptions struct {
	From  Offset
	Bound connector.Bound
	// Opened is called before the first record, once From is known to be valid. It can be nil.
	Opened func() error
}

// Tail reads a shard in the order in which its records were stored. It passes each record to each, with the offset that
// follows it. It returns a *connector.DataLost if records that it should read no longer exist.
func Tail(ctx context.Context, nc *nats.Conn, t Topic, o TailOptions, each func(f Found, next Offset) error) error {
	t = t.Normalize()
	if t.Begins != nil && o.From.Incarnation == t.Begins.Incarnation {
		if err := Tail(ctx, nc, t.beginning(), TailOptions{From: o.From, Bound: connector.UntilEnd, Opened: o.Opened}, each); err != nil {
			return err
		}
		o.From, o.Opened = Offset{Incarnation: t.Incarnation, Sequence: t.Begins.After + 1}, nil
	}
	if empty, err := Empty(ctx, nc, t); err != nil || empty && o.Bound == connector.UntilEnd {
		return err
	}
	err := t.make(ctx, nc)
	if err == nil {
		err = t.checkRetained(ctx, nc, o.From)
	}
	if err == nil && o.Opened != nil {
		err = o.Opened()
	}
	if err != nil {
		return err
	}
	return t.tail(ctx, nc, o.From, o.Bound, each)
}

func (t Topic) tail(ctx context.Context, nc *nats.Conn, from Offset, bound connector.Bound, each func(Found, Offset) error) error {
	last, err := LastSequence(ctx, nc, t, allPartitions)
	if err == nil && bound == connector.UntilEnd { // the leader reports a damaged last message as not found
		err = t.verifyOnLeader(ctx, nc, max(last+1, from.Sequence), math.MaxUint64)
	}
	if err != nil {
		return err
	}
	f, err := openFeed(ctx, nc, t, allPartitions, startAt{sequence: from.Sequence})
	if err != nil {
		return err
	}
	defer f.close()
	if from.Sequence == 0 {
		from.Base = f.replay.base()
	}
	var show shower
	for bound != connector.UntilEnd || max(from.Sequence, 1) <= last {
		m, d, err := f.next(ctx, tailPoll)
		switch {
		case errors.Is(err, errQuiet) && bound == connector.UntilEnd: // the remaining records may have expired
			if now, err := LastSequence(ctx, nc, t, allPartitions); err != nil || now <= f.last {
				return errors.Join(err, t.checkRetained(ctx, nc, from))
			}
			continue
		case errors.Is(err, errQuiet):
			continue
		case err != nil:
			return err
		}
		if err := f.checkPassed(ctx, from, d); err != nil {
			return err
		}
		if err := t.tailMessage(&show, m, d, from, each); err != nil {
			return err
		}
		from.Sequence, from.Row = d.stream+1, 0
	}
	return nil
}

// checkPassed returns a *connector.DataLost if records between an offset and the delivered message no longer exist.
func (f *feed) checkPassed(ctx context.Context, from Offset, d delivery) error {
	if f.replay.archive == nil && d.stream != from.Sequence {
		return f.topic.checkRetained(ctx, f.nc, from)
	}
	if lost := f.topic.archiveLoss(f.replay.archive, allPartitions, from.Sequence, d.stream, from.Base); lost != nil && from.Sequence > 0 {
		return lost
	}
	return nil
}

// tailMessage passes on the records of a message that are at or after from. Each record is delayed by one, because the
// offset after the last one is in the next message, and stays valid when this message expires.
func (t Topic) tailMessage(show *shower, m *nats.Msg, d delivery, from Offset, each func(Found, Offset) error) error {
	partition, ok := t.PartitionOf(m.Subject)
	if !ok {
		return nil
	}
	var held *Found
	err := show.message(m, d, partition, func(f Found) error {
		if f.Sequence == from.Sequence && f.Row < from.Row {
			return nil
		}
		previous := held
		if held = &f; f.Typed {
			f.Value = append([]byte{}, f.Value...) // the shower reuses its buffer
		}
		if previous == nil {
			return nil
		}
		return each(*previous, Offset{Incarnation: t.Incarnation, Sequence: f.Sequence, Row: f.Row, Base: from.Base})
	})
	if err != nil || held == nil {
		return err
	}
	return each(*held, Offset{Incarnation: t.Incarnation, Sequence: d.stream + 1, Base: from.Base})
}

// checkRetained returns a *connector.DataLost if the stream no longer contains everything from an offset on.
func (t Topic) checkRetained(ctx context.Context, nc *nats.Conn, from Offset) error {
	s, err := t.logInfo(ctx, nc)
	switch {
	case err != nil:
		return err
	case s.incarnation != from.Incarnation:
		return &connector.DataLost{Split: t.Name, From: from.Sequence, Reason: "the position belongs to another topic, or the topic was recreated"}
	case from.Sequence > s.last+1:
		return &connector.DataLost{Split: t.Name, From: s.last + 1, To: from.Sequence - 1, Reason: fmt.Sprintf("the position is beyond the last sequence number, %d", s.last)}
	case from.Sequence > 0 && from.Sequence < s.first:
		return &connector.DataLost{Split: t.Name, From: from.Sequence, To: s.first - 1, Reason: "the records are no longer retained"}
	}
	if lost := t.archiveLoss(s.archive, allPartitions, from.Sequence, s.last, from.Base); lost != nil && from.Sequence > 0 {
		return lost
	}
	return nil
}
