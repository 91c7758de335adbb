package embednats

import (
	"context"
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
	return s.syncer.Request()
}

// Unsynced returns the longest time within the last two minutes for which acknowledged messages
// were not synced to disk. It is 0 if messages are synced before they are acknowledged.
func (s *Server) Unsynced() time.Duration {
	if s.syncer == nil || !s.early {
		return 0
	}
	return s.syncer.Unsynced()
}
