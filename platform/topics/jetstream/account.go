package jetstream

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/platform/record/connector"
)

// An account sums the positions of all partitions of a topic. Every message of the stream has been read, is still waiting,
// or was dropped unread. A single position cannot show this, because the messages of its partition are interleaved with
// those of others.
type account struct {
	nc        *nats.Conn
	topic     Topic
	positions map[string]position
	since     uint64 // counted from here
	read      uint64 // messages, of all partitions
	complete  bool   // the partitions were counted together, excluding messages that belong to none
	sound     bool
}

// accountTries limits the attempts to count messages that arrive faster than they can be counted.
const accountTries = 10

// newAccount returns nil if the positions do not belong together.
func newAccount(nc *nats.Conn, t Topic, at map[string]connector.Position) *account {
	a := &account{nc: nc, topic: t, positions: make(map[string]position, len(at)), complete: true}
	for id, text := range at {
		p, err := parsePosition(text)
		if len(a.positions) == 0 {
			a.since = p.Count.Since
		}
		if err != nil || p.Incarnation != t.Incarnation || p.Count.Since != a.since {
			return nil
		}
		a.positions[id] = p
		a.read += p.Count.Messages
		a.complete = a.complete && p.Count.Complete
	}
	if len(at) != t.width() || t.width() == 1 {
		return nil // with a single partition, a gap is directly visible
	}
	reach := a.since
	for _, p := range a.positions {
		reach = max(reach, p.reach())
	}
	if a.since+a.read == reach { // no reader has skipped anything up to that sequence
		for id, p := range a.positions {
			p.Clear = reach
			a.positions[id] = p
		}
	}
	return a
}

// settle advances positions to just before their next waiting message, so that dropping what others have read is not a
// loss. It returns the number of messages that were dropped unread although no position shows it, and the sequence up to
// which it counted. Afterward, a.sound reports whether the counts are correct from now on.
func (a *account) settle(ctx context.Context) (missing, last uint64, err error) {
	for range accountTries {
		s, err := a.topic.logInfo(ctx, a.nc)
		if err != nil || s.incarnation != a.topic.Incarnation {
			return 0, 0, err
		}
		behind := false
		for _, p := range a.positions {
			if p.reach() > s.last {
				return 0, 0, nil // it is a different stream, or its end was lost
			}
			behind = behind || p.next() < s.first
		}
		if !s.dropped(a.since) {
			a.sound = true
			return 0, 0, nil
		}
		waiting, exact, err := a.waiting(ctx, s.last)
		if err != nil {
			return 0, 0, err
		}
		if !exact {
			continue
		}
		switch all := a.since + a.read + waiting; {
		case all == s.last:
			a.sound = true
			return 0, 0, a.moveOn(ctx, s.last)
		case all < s.last && !behind && a.complete && s.replicas <= 1: // replicas can differ briefly
			notes, err := a.topic.notes(ctx, a.nc)
			if err != nil || notes {
				return 0, 0, err
			}
			a.sound = true
			return s.last - all, s.last, nil
		case s.replicas <= 1:
			return 0, 0, nil
		}
	}
	return 0, 0, nil
}

// waiting counts the unread messages up to last. The count is not exact if others arrived in the meantime.
func (a *account) waiting(ctx context.Context, last uint64) (n uint64, exact bool, err error) {
	for id, p := range a.positions {
		partition, err := strconv.Atoi(id)
		if err != nil {
			return 0, false, err
		}
		end, err := LastSequence(ctx, a.nc, a.topic, partition)
		if err != nil {
			return 0, false, err
		}
		if end < p.next() {
			continue
		}
		var counts [3]uint64
		for i, from := range []uint64{last + 1, p.next(), last + 1} {
			if counts[i], err = a.topic.count(ctx, a.nc, partition, from); err != nil {
				return 0, false, err
			}
		}
		if counts[0] != counts[2] {
			return 0, false, nil
		}
		n += counts[1] - min(counts[2], counts[1])
	}
	return n, true, nil
}

// moveOn advances the positions. The caller has verified that nothing after them was dropped.
func (a *account) moveOn(ctx context.Context, last uint64) error {
	for id, p := range a.positions {
		if p.Row > 0 {
			continue
		}
		partition, _ := strconv.Atoi(id) // waiting has already parsed it
		m, ok, err := a.topic.nextMessage(ctx, a.nc, partition, p.next())
		if err != nil {
			return err
		}
		clear := last
		if ok {
			clear = min(last, m.Sequence-1)
		}
		p.Clear = max(p.reach(), clear)
		a.positions[id] = p
	}
	return nil
}

// encoded returns the positions in their stored form.
func (a *account) encoded() map[string]connector.Position {
	out := make(map[string]connector.Position, len(a.positions))
	for id, p := range a.positions {
		out[id] = p.append(nil)
	}
	return out
}

// The explanations for messages that were deleted before they were read: either while a reader was running, or after
// the checkpointed position, from which a restart must read again.
const (
	behindReader     = "the topic was purged, or its retention limits are too low for this reader's lag"
	behindCheckpoint = "the topic was purged, or its retention is shorter than the age of the checkpoint or savepoint from which it is read"
)

// unread returns the error for messages that were dropped before they were read.
func (t Topic) unread(partition int, from, to, messages uint64, why string) *connector.DataLost {
	lost := t.lost(partition, from, to, fmt.Sprintf("%d messages in this range were removed from stream %s before they were read: %s",
		messages, t.Stream, why))
	lost.Messages = messages
	return lost
}

func (t Topic) lost(partition int, from, to uint64, why string) *connector.DataLost {
	return &connector.DataLost{Split: t.Name + "/" + strconv.Itoa(partition), From: from, To: to, Reason: why}
}

// Settle implements connector.SourceHooks.Settle. The first reader that is opened reports any
// missing records.
func (s *Source) Settle(ctx context.Context, at map[string]connector.Position) map[string]connector.Position {
	if s.shards != nil {
		settled := maps.Clone(at)
		for _, shard := range s.shards {
			maps.Copy(settled, shard.Settle(ctx, shard.cfg.Topic.Positions(at)))
		}
		return settled
	}
	a := newAccount(s.nc, s.cfg.Topic, at)
	if a == nil {
		return at
	}
	missing, last, err := a.settle(ctx)
	if err != nil {
		s.cfg.Log.Warn("cannot verify the read positions in bulk; verifying them individually", "topic", s.cfg.Topic.Name, "error", err)
		return at
	}
	s.sound = a.sound
	if missing > 0 {
		first := s.cfg.Topic.first()
		s.missing.Store(s.cfg.Topic.unread(first, a.since+1, last, missing, behindCheckpoint))
		p := a.positions[strconv.Itoa(first)]
		p.Count.Messages += missing // if the loss is skipped, it is reported only once
		a.positions[strconv.Itoa(first)] = p
	}
	return a.encoded()
}

// Lost returns the records that a source would miss if it resumed at the given positions, by the
// same rule as readers use.
func Lost(ctx context.Context, nc *nats.Conn, t Topic, at map[string]connector.Position) (lost []*connector.DataLost, err error) {
	for _, shard := range t.Shards() {
		more, err := shard.lostAt(ctx, nc, shard.Positions(at))
		if err != nil {
			return nil, err
		}
		lost = append(lost, more...)
	}
	return lost, nil
}

func (t Topic) lostAt(ctx context.Context, nc *nats.Conn, at map[string]connector.Position) (lost []*connector.DataLost, err error) {
	if a := newAccount(nc, t, at); a != nil {
		missing, last, err := a.settle(ctx)
		if err != nil {
			return nil, err
		}
		if missing > 0 {
			lost = append(lost, t.unread(t.first(), a.since+1, last, missing, behindCheckpoint))
		}
		at = a.encoded()
	}
	for _, id := range slices.Sorted(maps.Keys(at)) {
		partition, _ := strconv.Atoi(id) // it is used only in messages
		p, err := parsePosition(at[id])
		if err != nil {
			return nil, fmt.Errorf("cannot parse the position for partition %s of topic %s: %w", id, t.Name, err)
		}
		r := &reader{nc: nc, cfg: SourceConfig{Topic: t}.normalize(), partition: partition, pos: p}
		s, err := r.standing(ctx)
		if err != nil {
			return nil, err
		}
		one, err := r.loss(ctx, s)
		if err != nil {
			return nil, err
		}
		if one != nil {
			lost = append(lost, one)
		}
	}
	return lost, nil
}
