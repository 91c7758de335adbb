package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/base/rpcretry"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/gateway"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

var errNoLeader = errors.New("no leader is known yet; retry in a moment")

// codes maps what an error wraps to a code; the first that fits counts.
var codes = []struct {
	is   error
	code connect.Code
}{
	{context.Canceled, connect.CodeCanceled},
	{context.DeadlineExceeded, connect.CodeDeadlineExceeded},
	{admission.ErrStalled, connect.CodeDeadlineExceeded},
	{raftmeta.ErrNotLeader, connect.CodeUnavailable},
	{raftmeta.ErrUnknownOutcome, connect.CodeUnavailable},
	{raftmeta.ErrClosed, connect.CodeUnavailable},
	{raftmeta.ErrJoin, connect.CodeFailedPrecondition},
	{raftmeta.ErrMajority, connect.CodeFailedPrecondition},
	{raftmeta.ErrOptions, connect.CodeFailedPrecondition},
	{topics.ErrClosed, connect.CodeUnavailable},
	{gateway.ErrNoAnswer, connect.CodeDeadlineExceeded},
	{gateway.ErrRefused, connect.CodeInvalidArgument},
	{gateway.ErrBusy, connect.CodeResourceExhausted},
	{gateway.ErrNotRunning, connect.CodeFailedPrecondition},
	{gateway.ErrUnread, connect.CodeUnavailable},
	{gateway.ErrClosed, connect.CodeUnavailable},
	{signin.ErrProvider, connect.CodeUnavailable},
	{errNoLeader, connect.CodeUnavailable},
	{errClosing, connect.CodeUnavailable},
	{auth.ErrUnauthenticated, connect.CodeUnauthenticated},
	{auth.ErrDenied, connect.CodePermissionDenied},
	{auth.ErrThrottled, connect.CodeResourceExhausted},
	{secrets.ErrValue, connect.CodeInvalidArgument},
	{secrets.ErrKey, connect.CodeFailedPrecondition},
	{secrets.ErrDamaged, connect.CodeDataLoss},
	{modules.ErrRefused, connect.CodeInvalidArgument},
	{pipelines.ErrRefused, connect.CodeFailedPrecondition},
	{scheduler.ErrNoSlots, connect.CodeFailedPrecondition},
	{catalog.ErrNotFound, connect.CodeNotFound},
	{catalog.ErrExists, connect.CodeAlreadyExists},
	{catalog.ErrInUse, connect.CodeFailedPrecondition},
	{catalog.ErrUnpublished, connect.CodeFailedPrecondition},
	{catalog.ErrStale, connect.CodeAborted},
	{catalog.ErrConflict, connect.CodeAborted},
	{catalog.ErrTooLarge, connect.CodeResourceExhausted},
	{catalog.ErrLimit, connect.CodeResourceExhausted},
	{catalog.ErrInvalid, connect.CodeInvalidArgument},
	{jetstream.ErrTopicExists, connect.CodeAlreadyExists},
	{jetstream.ErrFull, connect.CodeResourceExhausted},
	{jetstream.ErrNoTopic, connect.CodeFailedPrecondition},
	{jetstream.ErrUnfit, connect.CodeFailedPrecondition},
	{connector.ErrPermanent, connect.CodeFailedPrecondition},
	{blob.ErrFull, connect.CodeResourceExhausted},
	{blob.ErrNotFound, connect.CodeDataLoss},
	{catalog.ErrDamaged, connect.CodeDataLoss},
	{catalog.ErrNewer, connect.CodeFailedPrecondition},
	{catalog.ErrOlder, connect.CodeFailedPrecondition},
	{nats.ErrTimeout, connect.CodeUnavailable},
	{nats.ErrNoResponders, connect.CodeUnavailable},
	{nats.ErrConnectionClosed, connect.CodeUnavailable},
	{nats.ErrReconnectBufExceeded, connect.CodeUnavailable},
	{nats.ErrDisconnected, connect.CodeUnavailable},
}

// wire makes what goes over the wire of any error: the only place that knows codes.
func wire(err error) error {
	var done *connect.Error
	if err == nil || errors.As(err, &done) {
		return err
	}
	out := connect.NewError(codeOf(err), err)
	var bad *pipelines.ProblemsError
	var lost *connector.DataLost
	switch {
	case errors.As(err, &bad):
		attach(out, pipelines.Problems(bad.Problems)...)
	case errors.As(err, &lost):
		attach(out, &weirv1.Problem{Message: lost.Reason, Hint: "continue reading from the first available sequence number, which weir topic info shows"})
	case errors.Is(err, raftmeta.ErrUnknownOutcome):
		attach(out, &weirv1.Problem{Message: err.Error(), Hint: "the request may or may not have taken effect; check the current state with the list or status command, and repeat the request if necessary"})
	default:
		if hint, ok := problem.HintOf(err); ok {
			attach(out, &weirv1.Problem{Message: err.Error(), Hint: hint})
		}
	}
	return out
}

func codeOf(err error) connect.Code {
	for _, c := range codes {
		if errors.Is(err, c.is) {
			return c.code
		}
	}
	var bad pipelinespec.Problem
	var lost *connector.DataLost
	var evaluation *query.EvaluationError
	switch {
	case errors.As(err, &bad), errors.As(err, &evaluation):
		return connect.CodeInvalidArgument
	case errors.As(err, &lost):
		return connect.CodeDataLoss
	}
	return connect.CodeInternal
}

func attach(out *connect.Error, problems ...*weirv1.Problem) {
	for _, p := range problems {
		if d, err := connect.NewErrorDetail(p); err == nil {
			out.AddDetail(d)
		}
	}
}

// refusals maps the errors of all handlers and ends streams when the server does.
type refusals struct{ closing <-chan struct{} }

// WrapUnary implements connect.Interceptor.
func (i refusals) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		ctx, trail := raftmeta.WithTrail(ctx)
		a, err := next(ctx, r)
		out := wire(err)
		var refusal *connect.Error
		if errors.Is(err, raftmeta.ErrNotLeader) && !trail.Changed() && errors.As(out, &refusal) {
			refusal.Meta().Set(rpcretry.Header, "1")
		}
		return a, out
	}
}

// WrapStreamingClient implements connect.Interceptor; there are no clients here.
func (i refusals) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

// errClosing ends streams.
var errClosing = errors.New("the server is shutting down; retry when it is available again")

// WrapStreamingHandler implements connect.Interceptor.
func (i refusals) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		ended := make(chan struct{})
		defer close(ended)
		go func() {
			select {
			case <-i.closing:
				cancel(errClosing)
			case <-ended:
			}
		}()
		err := next(ctx, conn)
		if err != nil && errors.Is(context.Cause(ctx), errClosing) {
			return connect.NewError(connect.CodeUnavailable, errClosing)
		}
		return wire(err)
	}
}

// recovered makes an error of a panic: one call must not take the server down.
func recovered(_ context.Context, spec connect.Spec, _ http.Header, value any) error {
	return connect.NewError(connect.CodeInternal, fmt.Errorf("%s: internal error: %v\n%s", spec.Procedure, value, debug.Stack()))
}
