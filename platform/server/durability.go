package server

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// syncNATS waits until the messages in the embedded NATS server are durable. An external server cannot be asked to sync.
func (b *broker) syncNATS(ctx context.Context) error {
	if b.embedded == nil {
		return nil
	}
	return b.embedded.Sync(ctx)
}

// durability returns warnings about the data that a power failure can lose.
func (c *controllerRole) durability(d catalog.Delivery) []string {
	if d != catalog.ExactlyOnce || c.nats.syncsAlways || c.broker.embedded != nil && c.options.Durability == Strict {
		return nil
	}
	if c.broker.embedded == nil {
		if topic := c.services.topics.Single(context.Background()); topic != "" {
			return []string{fmt.Sprintf("topic %s has a single replica on the external NATS server: exactly-once delivery survives a power failure only with "+
				"sync_interval: always (declare it with --nats-sync-always); see weir doctor", topic)}
		}
		return nil
	}
	slow := ""
	if took := c.broker.embedded.Unsynced(); took > 2*embednats.DefaultSyncInterval {
		slow = fmt.Sprintf(", but this disk is slow (in the last two minutes, a power failure could have lost up to %s of data)", took.Round(10*time.Millisecond))
	}
	return []string{"with --durability interval, topics are synced to disk every 100 ms" + slow + ": a power failure can lose the most recently acknowledged input"}
}
