package embednats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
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
	if wait = s.JoinSync(); s != nil && s.syncer != nil {
		s.syncer.request()
	}
	return wait
}

// JoinSync is like StartSync, but only wait starts a sync, and only if no other caller's has finished by then.
func (s *Server) JoinSync() (wait func(context.Context) error) {
	if s == nil || s.syncer == nil {
		return func(context.Context) error { return nil }
	}
	return s.syncer.ticket("")
}

// FileSyncer returns a function like Sync that also covers the bytes that were appended to a file. A small append costs no
// sync of its own, because it enters the journal, from which Start restores it. The file must be within the parent of the
// data directory, and its name must never be reused. The result is nil if s is nil or syncs every message.
func (s *Server) FileSyncer() func(path string) error {
	if s == nil || s.syncer == nil {
		return nil
	}
	return s.syncer.syncAppend
}

func (s *syncer) syncAppend(path string) error {
	if name, err := filepath.Rel(s.journal.dir, path); err != nil || !isJournaled(name) {
		return fmt.Errorf("cannot sync %s with the streams: it is not next to %s", path, s.journal.dir)
	}
	return s.ticket(path)(context.Background())
}

var errStopped = errors.New("cannot sync the embedded NATS server: it has stopped")

// ticket joins the next round, and returns a function that waits for it.
func (s *syncer) ticket(path string) (wait func(context.Context) error) {
	round := s.nextRound(path)
	return func(ctx context.Context) error {
		if !isClosed(round) {
			s.request()
		}
		return s.wait(ctx, round)
	}
}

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
