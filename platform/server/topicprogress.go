package server

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/service/topicprogress"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// writersPath is where the leader reports the progress of a topic's writers to workers.
const writersPath = auth.InternalPath + "writers"

func (s *process) newTopicProgress() *topicprogress.Service {
	return topicprogress.New(topicprogress.Options{
		Catalog: s.node.View, Blobs: s.blobs, Clock: s.options.Clock, Log: s.log(),
		Graph: func(ctx context.Context, p *catalog.Pipeline) (*jobgraph.Graph, error) {
			return s.pipelines.Graph(ctx, p)
		},
		Ends: func(ctx context.Context, namespace, name string, known *jetstream.Ends) (*jetstream.Ends, error) {
			t, err := s.findTopic(ctx, namespace, name)
			if err != nil {
				return nil, err
			}
			return jetstream.ReadEnds(ctx, s.conn, t, known)
		},
	})
}

// topicWriters implements source.Deps.Writers. The worker's session keeps the client pointed at the leader.
func (s *process) topicWriters(ctx context.Context, request source.WritersRequest) (out source.Writers, err error) {
	if s.client == nil || s.node != nil && s.node.Leads() {
		return s.topicProgress.Writers(ctx, request)
	}
	body, err := json.Marshal(request)
	if err != nil {
		return out, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.client.URL()+writersPath, bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := s.toControllers.Do(r)
	if err != nil {
		return out, err
	}
	defer response.Body.Close()
	switch body, err = io.ReadAll(io.LimitReader(response.Body, maxLookBytes)); {
	case err != nil:
	case response.StatusCode != http.StatusOK:
		err = fmt.Errorf("request the writers of topic %s: %s", request.Topic, bytes.TrimSpace(body))
	default:
		err = json.Unmarshal(body, &out)
	}
	return out, err
}

func (s *process) serveTopicWriters(w http.ResponseWriter, r *http.Request) {
	var request source.WritersRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxQuestionBytes)).Decode(&request); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if !s.node.Leads() { // a follower's catalog can lack a new writer
		http.Error(w, cluster.ErrNotLeader.Error(), http.StatusServiceUnavailable)
		return
	}
	writers, err := s.topicProgress.Writers(r.Context(), request)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(writers) // it fails only if the worker has disconnected
}
