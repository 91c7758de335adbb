package embednats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Synced waits for a sync, and reports whether all messages that the server has acknowledged since begun are on its
// disk. It returns false for an external NATS server, which cannot confirm that.
func (d *Disk) Synced(ctx context.Context, begun time.Time) (bool, error) {
	runs, known, err := d.ask(ctx)
	return err == nil && known && runs >= time.Since(begun), err
}

// Sync waits until every message that the server has stored so far is on the disk.
func (s *Server) Sync(ctx context.Context) error { return s.StartSync()(ctx) }

// StartSync is like Sync, but returns a function that waits for the result. s can be nil.
func (s *Server) StartSync() (wait func(context.Context) error) {
	if s == nil || s.syncer == nil {
		return func(context.Context) error { return nil }
	}
	round := s.syncer.nextRound()
	s.syncer.request()
	return func(ctx context.Context) error { return s.syncer.wait(ctx, round) }
}

var errStopped = errors.New("cannot sync the embedded NATS server: it has stopped")

// wait returns nil when a round has succeeded.
func (s *syncer) wait(ctx context.Context, round <-chan struct{}) error {
	select {
	case <-round:
	case <-s.broken:
	case <-s.done:
	case <-ctx.Done():
	}
	switch {
	case isClosed(round):
		return nil
	case isClosed(s.broken) || isClosed(s.done):
		return cmp.Or(s.failure, errStopped)
	}
	return fmt.Errorf("cannot sync the embedded NATS server: %w", context.Cause(ctx))
}
