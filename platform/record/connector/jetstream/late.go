package jetstream

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"
)

// A stream costs its server memory and goroutines, though nothing is in it. So topics that
// most pipelines have and few need, above all those of dead letters, have none until
// somebody writes to them or waits for what comes. Until then they are empty.

// Empty reports whether a topic has no stream yet.
func Empty(ctx context.Context, nc *nats.Conn, t Topic) (bool, error) {
	if !t.Late {
		return false, nil
	}
	_, err := t.Normalize().streamInfo(ctx, nc)
	if errors.Is(err, ErrNoTopic) {
		return true, nil
	}
	return false, err
}

// unmade is how the stream of an empty topic would stand.
func (t Topic) unmade() state {
	return state{incarnation: t.Incarnation, forgets: t.forgets(), replicas: t.Replicas}
}

// make gives a topic its stream, if it has none yet.
func (t Topic) make(ctx context.Context, nc *nats.Conn) error {
	if empty, err := Empty(ctx, nc, t); err != nil || !empty {
		return err
	}
	err := Create(ctx, nc, t)
	if errors.Is(err, ErrFewServers) {
		t.Replicas = 1
		err = Create(ctx, nc, t)
	}
	if errors.Is(err, ErrFull) && t.MaxBytes > 0 { // NATS sets that much aside, and has it no more
		t.MaxBytes = 0
		err = Create(ctx, nc, t)
	}
	if errors.Is(err, ErrTopicExists) { // somebody else was quicker, and had to do with less
		_, err = t.verify(ctx, nc)
	}
	return err
}
