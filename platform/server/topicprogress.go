package server

import (
	"context"
	"encoding/json"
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

func (c *controllerRole) newTopicProgress() *topicprogress.Service {
	return topicprogress.New(topicprogress.Options{
		Catalog: c.raft.View, Blobs: c.objects.blobs, Clock: c.options.Clock, Log: c.log(),
		Graph: func(ctx context.Context, p *catalog.Pipeline) (*jobgraph.Graph, error) {
			return c.services.pipelines.Graph(ctx, p)
		},
		Ends: func(ctx context.Context, namespace, name string, known *jetstream.Ends) (*jetstream.Ends, error) {
			t, err := c.exec.cluster.findTopic(ctx, namespace, name)
			if err != nil {
				return nil, err
			}
			return jetstream.ReadEnds(ctx, c.nats.conn, t, known)
		},
	})
}

func (c *controllerRole) serveTopicWriters(w http.ResponseWriter, r *http.Request) {
	var request source.WritersRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxQuestionBytes)).Decode(&request); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if !c.raft.Leads() { // a follower's catalog can lack a new writer
		http.Error(w, cluster.ErrNotLeader.Error(), http.StatusServiceUnavailable)
		return
	}
	writers, err := c.services.topicProgress.Writers(r.Context(), request)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(writers) // it fails only if the worker has disconnected
}
