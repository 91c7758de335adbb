package server

import (
	"context"
	"fmt"
)

// Failed is closed when the process cannot continue: its catalog has stopped, its disk has lost messages, or the
// controllers have rejected the worker permanently.
func (s *process) Failed() <-chan struct{} { return s.failed }

// Err returns the reason why the process cannot continue, or nil.
func (s *process) Err() error {
	select {
	case <-s.failed:
		return s.failure
	default:
		return nil
	}
}

// fail records the first reason why the process cannot continue.
func (s *process) fail(err error) {
	s.failOnce.Do(func() {
		s.failure = err
		close(s.failed)
	})
}

// watchStorage fails a controller whose catalog or embedded NATS server has failed.
func (s *process) watchStorage(ctx context.Context) {
	var disk <-chan struct{}
	if s.nats != nil {
		disk = s.nats.Failed()
	}
	select {
	case <-s.node.Failed():
		s.fail(s.node.Err())
	case <-disk:
		s.fail(fmt.Errorf("%w; check the disk, and start the server again: pipelines continue from their last checkpoints", s.nats.Err()))
	case <-ctx.Done():
	}
}
