package embednats

import (
	"context"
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
	done := make(chan struct{})
	accepted := s.syncer.await(func() { close(done) })
	return func(ctx context.Context) error {
		if !accepted {
			return fmt.Errorf("cannot sync the embedded NATS server: %d requests are already waiting for the disk", maxWaiting)
		}
		select {
		case <-done:
			return nil
		case <-s.syncer.broken:
			return s.syncer.failure
		case <-ctx.Done():
			return fmt.Errorf("cannot sync the embedded NATS server: %w", context.Cause(ctx))
		}
	}
}

// Failed returns a channel that is closed when an fsync has failed. The process must then exit with Err, so that the
// next one reads the streams from the disk.
func (s *Server) Failed() <-chan struct{} {
	if s.syncer == nil {
		return nil
	}
	return s.syncer.broken
}

// Err returns the failure that closed Failed, or nil.
func (s *Server) Err() error {
	select {
	case <-s.Failed():
		return s.syncer.failure
	default:
		return nil
	}
}
