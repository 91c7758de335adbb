package server

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/base/auth/localuser"
)

// Close stops the tasks first, and then the components that they use.
func (s *process) Close() error {
	var errs []error
	if s.rest != nil {
		s.renewClaim(context.Background(), quickClaimTimeout)
	}
	s.handOver()
	close(s.closing)
	if s.rest != nil {
		s.rest() // workers stop reporting, and would otherwise count as lost
	}
	if s.unpush != nil {
		s.unpush()
	}
	if s.postgres != nil {
		errs = append(errs, s.postgres.Close())
	}
	if s.localToken != "" {
		localuser.RemoveToken(s.listener.Addr())
	}
	if s.http != nil {
		ctx, cancel := context.WithTimeout(context.Background(), shutdownLimit)
		unused := time.AfterFunc(freshLimit, s.fresh.close)
		if err := s.http.Shutdown(ctx); err != nil {
			errs = append(errs, s.http.Close())
		}
		unused.Stop()
		cancel()
	} else if s.listener != nil {
		errs = append(errs, s.listener.Close())
	}
	if s.stop != nil {
		s.stop()
	}
	s.tasks.Wait()
	s.foldCheckpoints()
	if s.agent != nil {
		s.agent.Close()
		s.goodbye()
		if err := s.usage.Close(); err != nil {
			s.log().Warn("cannot save the latest pipeline resource usage statistics", "error", err)
		}
	}
	s.sweepBlobWAL()
	s.tracer.Close()
	if s.disk != nil {
		errs = append(errs, s.disk.Close()) // the tasks that used it have ended
	}
	if s.hub != nil {
		s.hub.Close()
	}
	if s.views != nil {
		s.views.Close()
	}
	s.census.Close()
	if s.functions != nil {
		errs = append(errs, s.functions.Close())
	}
	if s.topics != nil {
		errs = append(errs, s.topics.Close())
	}
	s.closeOrigin()
	if s.conn != nil {
		s.conn.Close()
	}
	if s.node != nil {
		errs = append(errs, s.node.Close())
	}
	if s.nats != nil {
		s.nats.Close()
	}
	if s.wasm != nil {
		errs = append(errs, s.wasm.Close(context.Background()))
	}
	if s.store != nil {
		errs = append(errs, s.store.Close())
	}
	if s.audit != nil {
		errs = append(errs, s.audit.Close())
	}
	if s.lock != nil {
		errs = append(errs, unlockFile(s.lock))
	}
	return errors.Join(errs...)
}

// goodbye notifies the leader of the worker's graceful shutdown. If that fails, the leader removes the worker at its next
// registration, or when its lease expires.
func (s *process) goodbye() {
	if s.session == nil || s.session.Epoch() == 0 {
		return
	}
	ctx, done := context.WithTimeout(context.Background(), leaveLimit)
	defer done()
	if err := s.leader().Leave(ctx, s.session.Epoch(), "graceful shutdown"); err != nil {
		s.log().Debug("cannot notify the leader that this worker is shutting down", "error", err)
	}
}
