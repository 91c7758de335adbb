package embednats

import (
	"context"
)

// watchStores starts the goroutines that find and handle damage and failed writes. They end with ctx.
func (s *Server) watchStores(ctx context.Context) error {
	s.background.Go(func() { s.recovery.run(ctx) })
	s.background.Go(func() { s.copies.run(ctx) })
	s.background.Go(func() { (&lengthRecorder{guard: s.guard}).run(ctx) })
	if s.syncer == nil {
		s.background.Go(func() { s.compareReplicas(ctx) })
	} else {
		s.background.Go(func() {
			select {
			case <-s.syncer.Failed():
				s.guard.log.fail(s.syncer.Err())
			case <-ctx.Done():
			}
		})
	}
	return s.serveVerification(ctx)
}

// Failed returns a channel that is closed when an fsync has failed. The process must then exit with Err, so that the
// next one reads the streams from the disk.
func (s *Server) Failed() <-chan struct{} { return s.guard.log.failed }

// Err returns the failure that closes Failed, or nil.
func (s *Server) Err() error {
	if s.syncer != nil && s.syncer.Err() != nil {
		return s.syncer.Err()
	}
	return s.guard.log.err()
}

// recordShutdown writes the inventory, unless the files may be incomplete. JetStream and the syncer must have stopped.
func (s *Server) recordShutdown() {
	if s.stop == nil || s.Err() != nil || s.guard.log.writeFailed.Load() || !s.guard.running() {
		return
	}
	err := s.guard.writeInventory(s.syncer != nil)
	if err == nil && s.syncer != nil {
		err = s.syncer.RemoveEnds()
	}
	if err != nil {
		s.guard.log.log.Warn("cannot record the files of the streams; the next start cannot detect every truncated or missing file", "error", err)
	}
}
