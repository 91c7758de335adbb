package cluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
)

// holdRetry covers an election.
var holdRetry = backoff.Policy{Initial: 10 * time.Millisecond, Max: 200 * time.Millisecond, Timeout: 3 * time.Second}

// HoldViews returns the checkpoints that the leader selects for a read. The leader leases them until ctx ends.
func (c *Client) HoldViews(ctx context.Context, r *weirv1.HoldViewsRequest) (*weirv1.HoldViewsResponse, error) {
	for retry := holdRetry.Start(); ; {
		url, stub, _ := c.first()
		stream, err := stub.HoldViews(ctx, connect.NewRequest(r))
		if err == nil && stream.Receive() {
			context.AfterFunc(ctx, func() { _ = stream.Close() })
			return stream.Msg(), nil
		}
		if err == nil {
			err = cmp.Or(stream.Err(), stream.Close(), ErrNotLeader)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err = c.understand(url, err); errors.Is(err, ErrRefused) || !retry.Wait(ctx) {
			return nil, err
		}
	}
}
