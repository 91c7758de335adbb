package raftmeta

import (
	"context"

	"github.com/hashicorp/raft"
)

// result returns the error of a future, the context's error, or raft.ErrRaftShutdown.
//
// Raft never completes the futures that are in its queues when it shuts down. Nothing that Close waits for may therefore
// call Error directly, and the goroutine that waits for such a future remains.
func (n *Node) result(ctx context.Context, future raft.Future) error {
	completed := make(chan error, 1)
	go func() { completed <- future.Error() }()
	select {
	case err := <-completed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-n.down:
	}
	select {
	case err := <-completed:
		return err
	default:
		return raft.ErrRaftShutdown
	}
}
