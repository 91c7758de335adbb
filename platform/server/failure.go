package server

import (
	"context"
	"fmt"
)

// Failed is closed when the process cannot continue: its catalog has stopped, its disk has lost messages, or the
// controllers have rejected the worker permanently.
func (p *process) Failed() <-chan struct{} { return p.failed }

// Err returns the reason why the process cannot continue, or nil.
func (p *process) Err() error {
	select {
	case <-p.failed:
		return p.failure
	default:
		return nil
	}
}

// fail records the first reason why the process cannot continue.
func (n *node) fail(err error) {
	n.failOnce.Do(func() {
		n.failure = err
		close(n.failed)
	})
}

// watchStorage fails a controller whose catalog or embedded NATS server has failed.
func (c *controllerRole) watchStorage(ctx context.Context) {
	var disk <-chan struct{}
	if c.broker.embedded != nil {
		disk = c.broker.embedded.Failed()
	}
	select {
	case <-c.raft.Failed():
		c.fail(c.raft.Err())
	case <-disk:
		c.fail(fmt.Errorf("%w; check the disk, and start the server again: pipelines continue from their last checkpoints", c.broker.embedded.Err()))
	case <-ctx.Done():
	}
}
