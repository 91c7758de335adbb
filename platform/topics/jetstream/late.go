package jetstream

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"
)

// Even an empty stream costs its server memory and goroutines. Topics that most pipelines have but few use, especially
// dead letter topics, therefore get a stream only when a client writes to them or waits for their records. Until then they
// are empty.

// RequiredSystemBytes limits a system topic that has no size limit of its own, if the NATS account requires one.
const RequiredSystemBytes = 256 << 20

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

// unmade returns the state that the stream of an empty topic would have.
func (t Topic) unmade() state {
	return state{incarnation: t.Incarnation, forgets: t.forgets(), replicas: t.Replicas}
}

// make creates a topic's stream if it does not exist yet.
func (t Topic) make(ctx context.Context, nc *nats.Conn) error {
	if empty, err := Empty(ctx, nc, t); err != nil || !empty {
		return err
	}
	err := Create(ctx, nc, t)
	if errors.Is(err, ErrFewServers) {
		t.Replicas = 1
		err = Create(ctx, nc, t)
	}
	if errors.Is(err, ErrFull) && t.MaxBytes > 0 { // NATS reserves that much storage, and does not have enough left
		t.MaxBytes = 0
		err = Create(ctx, nc, t)
	}
	if errors.Is(err, ErrSizeRequired) {
		t.MaxBytes = RequiredSystemBytes
		err = Create(ctx, nc, t)
	}
	if errors.Is(err, ErrTopicExists) { // another process created it first, with reduced settings
		_, err = t.verify(ctx, nc)
	}
	return err
}
