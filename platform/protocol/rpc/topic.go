package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/topics"
)

// topicHandler answers TopicService.
type topicHandler struct {
	topics     *topics.Service
	changeSets *changesets.Service // can be nil
}

func (h *topicHandler) CreateTopic(ctx context.Context, r *connect.Request[weirv1.CreateTopicRequest]) (*connect.Response[weirv1.CreateTopicResponse], error) {
	return unary(ctx, r, h.topics.Create)
}

func (h *topicHandler) GetTopic(ctx context.Context, r *connect.Request[weirv1.GetTopicRequest]) (*connect.Response[weirv1.GetTopicResponse], error) {
	return unary(ctx, r, h.topics.Get)
}

func (h *topicHandler) ListTopics(ctx context.Context, r *connect.Request[weirv1.ListTopicsRequest]) (*connect.Response[weirv1.ListTopicsResponse], error) {
	return unary(ctx, r, h.topics.List)
}

func (h *topicHandler) UpdateTopic(ctx context.Context, r *connect.Request[weirv1.UpdateTopicRequest]) (*connect.Response[weirv1.UpdateTopicResponse], error) {
	return unary(ctx, r, h.topics.Update)
}

func (h *topicHandler) DeleteTopic(ctx context.Context, r *connect.Request[weirv1.DeleteTopicRequest]) (*connect.Response[weirv1.DeleteTopicResponse], error) {
	return unary(ctx, r, h.changeSets.DeleteTopic)
}

func (h *topicHandler) Publish(ctx context.Context, r *connect.Request[weirv1.PublishRequest]) (*connect.Response[weirv1.PublishResponse], error) {
	return unary(ctx, r, h.topics.Publish)
}

func (h *topicHandler) PublishFrames(ctx context.Context, r *connect.Request[weirv1.PublishFramesRequest]) (*connect.Response[weirv1.PublishFramesResponse], error) {
	return unary(ctx, r, h.topics.PublishFrames)
}

func (h *topicHandler) Read(ctx context.Context, r *connect.Request[weirv1.ReadRequest], s *connect.ServerStream[weirv1.ReadResponse]) error {
	// The headers go at once: whoever follows wants to know that it is heard, though nothing comes for long.
	if err := s.Send(nil); err != nil {
		return err
	}
	return h.topics.Read(ctx, r.Msg, s.Send)
}

func (h *topicHandler) Search(ctx context.Context, r *connect.Request[weirv1.SearchRequest]) (*connect.Response[weirv1.SearchResponse], error) {
	return unary(ctx, r, h.topics.Search)
}
