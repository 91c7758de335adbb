package viewsource

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// reconnect is how long a stream retries, for example during a change of leader, before its job restarts.
var reconnect = backoff.Policy{Initial: 50 * time.Millisecond, Max: 2 * time.Second, Timeout: time.Minute}

// stream receives the responses of the leader, and resumes from the last cursors if the connection breaks.
type stream struct {
	stop      context.CancelFunc
	responses chan *weirv1.FollowViewResponse // closed when the subscription has failed
	failure   error                           // valid after responses is closed
}

// follow starts a stream, which takes ownership of the request.
func (s *source) follow(ctx context.Context, request *weirv1.FollowViewRequest) *stream {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	out := &stream{stop: stop, responses: make(chan *weirv1.FollowViewResponse)}
	go func() {
		defer close(out.responses)
		out.failure = out.subscribe(ctx, s.server, request)
	}()
	return out
}

func (s *stream) subscribe(ctx context.Context, server Server, request *weirv1.FollowViewRequest) error {
	for retry := reconnect.Start(); ; {
		partial := false // only a restart from the last checkpoint can undo a part of a transaction
		err := server(ctx, proto.CloneOf(request), func(m *weirv1.FollowViewResponse) error {
			select {
			case s.responses <- m:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			retry.Reset()
			request.Cursor, partial = m.GetCursor(), len(m.GetTables()) > 0 && !m.GetConsistent()
			for i, t := range m.GetTables() {
				request.Tables[i].Cursor = t.GetCursor()
			}
			return nil
		})
		switch {
		case errors.Is(err, catalog.ErrInvalid):
			return connector.InvalidConfig(err)
		case partial || errors.Is(err, catalog.ErrNotFound) || !retry.Wait(ctx):
			return fmt.Errorf("cannot read the updates of a view: %w", err)
		}
	}
}

func (s *stream) receive(ctx context.Context) (*weirv1.FollowViewResponse, error) {
	select {
	case m, open := <-s.responses:
		if !open {
			return nil, s.failure
		}
		return m, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Close ends the subscription.
func (s *stream) Close() error {
	s.stop()
	for range s.responses {
		continue
	}
	return nil
}
