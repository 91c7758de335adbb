package server

import (
	"context"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/service/history"
	"github.com/weirstream/weir/platform/service/usage"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// replicaCheckInterval is the pause between two searches for streams that lack replicas.
const replicaCheckInterval = 20 * time.Second

// restoreReplicas adds replicas to the streams that were created while a NATS server was down, until ctx is canceled.
func (c *controllerRole) restoreReplicas(ctx context.Context) {
	for backoff.Sleep(ctx, replicaCheckInterval) {
		if !c.raft.Leads() || !jetstream.Clustered(c.nats.conn) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, replicaCheckInterval)
		changed, err := c.services.topics.RestoreReplicas(limited, history.Stream, usage.Stream, originStream)
		cancel()
		if len(changed) > 0 {
			c.log().Info("added replicas to streams that were created while a NATS server was unavailable", "streams", changed)
		}
		if err != nil && ctx.Err() == nil {
			c.log().Warn("cannot check the replicas of streams; retrying", "error", err)
		}
	}
}
