package jetstream

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// firstUnread returns the first sequence of a topic with one partition that a reader has not read completely. A position in
// another incarnation of the topic has read nothing.
func (t Topic) firstUnread(at connector.Position) (uint64, error) {
	if at == nil {
		return 1, nil
	}
	p, err := parsePosition(at)
	if err != nil || p.Incarnation != t.Incarnation {
		return 1, err
	}
	return p.next(), nil
}

// HasUnread reports whether a topic with one partition has messages after a position, which can be nil.
func HasUnread(ctx context.Context, nc *nats.Conn, t Topic, at connector.Position) (bool, error) {
	t = t.Normalize()
	first, err := t.firstUnread(at)
	if err != nil {
		return false, err
	}
	s, err := t.verify(ctx, nc)
	if errors.Is(err, ErrNoTopic) {
		return false, nil
	}
	return err == nil && s.messages > 0 && s.last >= first, err
}

// TrimRead removes the messages of a topic with one partition that precede a position, and were stored before a time.
func TrimRead(ctx context.Context, nc *nats.Conn, t Topic, at connector.Position, before time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	t = t.Normalize()
	unread, err := t.firstUnread(at)
	if err != nil {
		return err
	}
	s, err := t.verify(ctx, nc)
	if err != nil || s.messages == 0 {
		return err
	}
	if owner := s.metadata[metadataOwner]; !t.owns(owner) {
		return t.errForeign(owner)
	}
	// A binary search finds the first message to keep. It tries the oldest message first, which usually ends the search.
	keep, limit := s.first, min(unread, s.last+1)
	for probe := keep; keep < limit; probe = keep + (limit-keep)/2 {
		m, found, err := t.message(ctx, nc, messageQuery{Sequence: probe, Next: ">"})
		if err != nil {
			return err
		}
		if found && m.Time.Before(before) {
			keep = probe + 1
		} else {
			limit = probe
		}
	}
	if keep == s.first {
		return nil
	}
	return t.purge(ctx, nc, keep)
}
