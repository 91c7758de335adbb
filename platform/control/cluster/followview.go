package cluster

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// viewSilence is how long FollowView waits for a response. The leader sends one at least every 15 seconds.
const viewSilence = 40 * time.Second

// FollowView streams a materialized view from the leader until the stream fails. After a failure, the next call tries another
// controller.
func (c *Client) FollowView(ctx context.Context, r *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error {
	streaming, cancel := context.WithCancel(ctx)
	defer cancel()
	url, stub, _ := c.first()
	alarm := time.AfterFunc(viewSilence, cancel)
	defer alarm.Stop()
	stream, err := stub.FollowView(streaming, connect.NewRequest(r))
	if err == nil {
		defer stream.Close()
		for stream.Receive() {
			alarm.Stop() // backpressure is not silence
			if err := receive(stream.Msg()); err != nil {
				return err
			}
			alarm.Reset(viewSilence)
		}
		err = stream.Err()
	}
	switch refusal := (*connect.Error)(nil); {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil:
		return ErrNotLeader
	case errors.As(err, &refusal) && refusal.Code() == connect.CodeInvalidArgument && connect.IsWireError(err):
		return problem.Refuse(catalog.ErrInvalid, "%s", refusal.Message())
	case refusal != nil && refusal.Code() == connect.CodeNotFound:
		return problem.Refuse(catalog.ErrNotFound, "%s", refusal.Message())
	}
	return c.understand(url, err)
}
