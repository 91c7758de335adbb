package jetstream

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
)

// spreadTimeout limits SpreadLeaders.
const spreadTimeout = 20 * time.Second

// SpreadLeaders distributes the leaders of a topic's replicated streams evenly over their servers. NATS balances
// replicas, but elects leaders at random.
func SpreadLeaders(ctx context.Context, nc *nats.Conn, t Topic) error {
	if !t.Sharded() || t.Replicas < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	led := map[string]int{}
	for _, shard := range t.Shards() {
		leader, err := shard.moveLeader(ctx, nc, led)
		if err != nil {
			return fmt.Errorf("cannot move the leader of stream %s: %w", shard.Stream, err)
		}
		led[leader]++
	}
	return nil
}

// moveLeader hands a stream to one of its servers that leads the fewest streams, and returns that server.
func (t Topic) moveLeader(ctx context.Context, nc *nats.Conn, led map[string]int) (string, error) {
	retry := backoff.Policy{Initial: leaderPause, Max: time.Second}.Start()
	for {
		info, err := askStream(ctx, nc, t.Stream)
		if err == nil && info.Cluster != nil && info.Cluster.Leader != "" {
			best := info.Cluster.Leader
			for _, peer := range info.Cluster.Replicas {
				if !peer.Offline && led[peer.Name] < led[best] {
					best = peer.Name
				}
			}
			if best == info.Cluster.Leader {
				return best, nil
			}
			// The next iteration shows whether it worked.
			_ = request(ctx, nc, "STREAM.LEADER.STEPDOWN."+t.Stream, map[string]any{"placement": map[string]string{"preferred": best}}, &apiError{})
		}
		if !retry.Wait(ctx) {
			return "", context.Cause(ctx)
		}
	}
}
