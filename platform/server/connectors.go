package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/control/wakeup"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/conntest"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// environment is what connectors may use of this server.
func (s *process) environment() connectors.Environment {
	return connectors.Environment{NATS: s.conn, Namespace: jetstream.DefaultNamespace, Topic: s.findTopic, EnsureTopic: s.ensureTopic, FollowView: s.followView, Secret: s.findSecret, Reach: s.findReach, Alone: s.client == nil, Log: s.log()}
}

// outside finds who can be asked whether something has come to a source of a pipeline that sleeps.
func (s *process) outside(ctx context.Context, uid, kind string, options []byte) (wakeup.ExternalSource, error) {
	namespace := ""
	if p, ok := s.node.View().Pipeline(uid); ok {
		namespace = p.Namespace
	}
	ctx = connector.For(context.WithoutCancel(ctx), connector.Caller{Namespace: namespace}) // it is asked for longer than this call lasts
	o, err := connectors.Poller(ctx, s.environment(), kind, options)
	if o.Place != "" {
		o.Place = namespace + " " + kind + " " + o.Place // each namespace has limits of its own
	}
	return wakeup.ExternalSource(o), err
}

// trials connects to what a file names, and no more.
func (s *process) trials() *conntest.Service {
	return conntest.New(conntest.Options{Plan: s.pipelines.Deploy.PlanFile, Env: s.environment, Hide: s.hidden.Text})
}

// findTopic looks a topic up in the catalog.
func (s *process) findTopic(ctx context.Context, namespace, name string) (jetstream.Topic, error) {
	if s.node == nil {
		return s.askTopic(ctx, namespace, name)
	}
	t, ok := s.topics.Topic(namespace, name)
	if !ok {
		return t, fmt.Errorf("topic %s not found in namespace %s: %w", name, namespace, connector.ErrPermanent)
	}
	return t, nil
}

// ensureTopic is like findTopic, but creates a missing topic.
func (s *process) ensureTopic(ctx context.Context, namespace, name string, partitions int) (jetstream.Topic, error) {
	if s.client != nil {
		bounded, cancel := context.WithTimeout(ctx, topicLimit)
		defer cancel()
		if _, err := s.client.EnsureTopic(bounded, namespace, name, partitions); errors.Is(err, cluster.ErrRefused) {
			return jetstream.Topic{}, connector.InvalidConfig(err)
		} else if err != nil {
			return jetstream.Topic{}, err
		}
		return s.askTopic(ctx, namespace, name)
	}
	if err := s.topics.CreateIfMissing(ctx, namespace, name, partitions); errors.Is(err, catalog.ErrInvalid) {
		return jetstream.Topic{}, connector.InvalidConfig(err)
	} else if err != nil {
		return jetstream.Topic{}, err
	}
	return s.findTopic(ctx, namespace, name)
}

// askTopic looks a topic up at the controllers.
func (s *process) askTopic(ctx context.Context, namespace, name string) (jetstream.Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, topicLimit)
	defer cancel()
	t, err := s.client.FindTopic(ctx, namespace, name)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return jetstream.Topic{}, fmt.Errorf("topic %s not found in namespace %s: %w", name, namespace, connector.ErrPermanent)
	case err != nil:
		return jetstream.Topic{}, fmt.Errorf("cannot look up topic %s: %w", name, err)
	}
	topic := topics.Convert(t)
	topic.Owner = s.cluster()
	return topic, nil
}

// followView streams a materialized view from the leading controller.
func (s *process) followView(ctx context.Context, r *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error {
	if s.client == nil || s.node != nil && s.node.Leads() {
		return s.views.FollowEntries(ctx, r, receive)
	}
	return s.client.FollowView(ctx, r, receive)
}

// topicLimit bounds the search for a topic at the controllers.
const topicLimit = 10 * time.Second

func (s *process) openSource(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
	return connectors.OpenSource(ctx, s.environment(), kind, options, rows)
}

func (s *process) openLookup(ctx context.Context, kind string, options json.RawMessage, key []string, rows *schema.Schema) (connector.Lookup, error) {
	return connectors.OpenLookup(ctx, s.environment(), kind, options, key, rows)
}

func (s *process) openSink(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	return connectors.OpenSink(ctx, s.environment(), kind, options, rows, plan)
}
