package jetstream

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
)

// Range selects messages of a shard.
type Range struct {
	From     uint64    // the first sequence; 0 for the earliest
	Latest   bool      // instead of From: only future messages
	Since    time.Time // instead of From: the earliest time of storage
	UntilEnd bool      // stop after the message that was last when the scan started
	// Partitions is empty for all partitions.
	Partitions []int
}

// Message is a stored message.
type Message struct {
	Subject  string
	Header   nats.Header
	Data     []byte
	Sequence uint64
	Time     time.Time // when it was stored
	Pending  uint64    // 0 if no selected message is known to follow
}

// ScanMessages passes the retained messages of a shard's log to take, in order, until the range ends or take fails.
func ScanMessages(ctx context.Context, nc *nats.Conn, t Topic, r Range, take func(Message) error) error {
	s := messageScan{Range: r, take: take, end: math.MaxUint64}
	partition := allPartitions
	if len(r.Partitions) == 1 {
		partition = r.Partitions[0]
	}
	var err error
	if r.UntilEnd {
		if s.end, err = End(ctx, nc, t); err != nil {
			return err
		}
	}
	if s.feed, err = openFeed(ctx, nc, t, partition, startAt{sequence: r.From, time: r.Since, end: r.Latest}); err != nil {
		return err
	}
	defer s.feed.close()
	for more := !r.UntilEnd || s.feed.pending() > 0; more && err == nil; {
		more, err = s.step(ctx)
	}
	if err != nil {
		return err
	}
	return s.release(0)
}

type messageScan struct {
	Range
	feed *feed
	end  uint64
	take func(Message) error
	held *Message // delayed until it is known whether a selected message follows
}

func (s *messageScan) step(ctx context.Context) (more bool, err error) {
	f := s.feed
	m, d, err := f.next(ctx, tailPoll)
	if errors.Is(err, errQuiet) {
		if err := s.release(0); err != nil || !s.UntilEnd {
			return true, err
		}
		last, err := LastSequence(ctx, f.nc, f.topic, f.partition) // the remaining messages may have expired
		return last > f.last, err
	}
	if err != nil || d.stream > s.end {
		return false, err
	}
	if p, ok := f.topic.PartitionOf(m.Subject); ok && (len(s.Partitions) == 0 || slices.Contains(s.Partitions, p)) {
		err = s.release(d.pending + 1)
		s.held = &Message{Subject: m.Subject, Header: m.Header, Data: m.Data, Sequence: d.stream, Time: time.Unix(0, d.timeNanos)}
	}
	if err == nil && d.pending == 0 {
		err = s.release(0)
	}
	return !s.UntilEnd || d.pending > 0 && d.stream < s.end, cmp.Or(err, context.Cause(ctx))
}

func (s *messageScan) release(pending uint64) error {
	m := s.held
	if s.held = nil; m == nil {
		return nil
	}
	m.Pending = pending
	return s.take(*m)
}
