package gateway

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/messagetap"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// kinds maps message kinds to their API values.
var kinds = map[messagetap.Kind]weirv1.FunctionEvent_Kind{
	messagetap.Received: weirv1.FunctionEvent_KIND_RECEIVED, messagetap.Sent: weirv1.FunctionEvent_KIND_SENT, messagetap.Delayed: weirv1.FunctionEvent_KIND_DELAYED,
	messagetap.Canceled: weirv1.FunctionEvent_KIND_CANCELED, messagetap.Given: weirv1.FunctionEvent_KIND_EGRESS, messagetap.Refused: weirv1.FunctionEvent_KIND_REFUSED,
}

// Watch returns the recent messages of an address, and keeps recording them.
func (g *Gateway) Watch(ctx context.Context, r *weirv1.WatchFunctionRequest) (*weirv1.WatchFunctionResponse, error) {
	address := functions.Address{Type: r.GetType(), ID: r.GetId()}
	what := "watch " + address.String()
	if err := address.Check(); err != nil {
		return nil, problem.Refuse(catalog.ErrInvalid, "%s: %w", what, err)
	}
	p, err := g.pipelineOf(ctx, what, topics.Namespace(r.GetNamespace()), r.GetType())
	if err != nil {
		return nil, err
	}
	graph, err := g.options.Pipelines.Graph(ctx, p)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	operator := r.GetType()
	if far := remoteOf(graph, operator); far != nil {
		operator = far.ID
	}
	out := &weirv1.WatchFunctionResponse{State: string(p.Shown())}
	if p.Job.State == catalog.JobDormant {
		out.State = "asleep"
	}
	seen, err := g.options.State.Watch(ctx, p, graph, operator, messagetap.Request{Address: address, After: r.GetAfter()})
	if err != nil || seen == nil {
		return out, err
	}
	out.Since = timestamppb.New(time.UnixMicro(seen.Since))
	for i := range seen.Events {
		out.Events = append(out.Events, eventMessage(&seen.Events[i]))
	}
	return out, nil
}

func eventMessage(e *messagetap.Event) *weirv1.FunctionEvent {
	m := &weirv1.FunctionEvent{
		Number: e.Number, Time: timestamppb.New(time.UnixMicro(e.Micros)), Kind: kinds[e.Kind], Type: e.Other.Type, Id: e.Other.ID,
		Typename: e.Typename, DelayMs: uint64(max(e.DelayMs, 0)), Reason: e.Reason,
	}
	if e.Size >= 0 {
		m.Value, m.ValueBytes = append([]byte{}, e.Value...), uint64(e.Size)
	}
	return m
}
