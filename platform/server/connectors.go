package server

import (
	"context"
	"encoding/json"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/control/wakeup"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/conntest"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// environment is what connectors may use of this server.
func (e *executor) environment() connectors.Environment {
	return connectors.Environment{NATS: e.nats.conn, Namespace: jetstream.DefaultNamespace, Topic: e.cluster.findTopic, EnsureTopic: e.cluster.ensureTopic, FollowView: e.cluster.followView, Secret: e.findSecret, Reach: e.findReach, Alone: e.options.soleController(), Log: e.log()}
}

// outside finds who can be asked whether something has come to a source of a pipeline that sleeps.
func (c *controllerRole) outside(ctx context.Context, uid, kind string, options []byte) (wakeup.ExternalSource, error) {
	namespace := ""
	if p, ok := c.raft.View().Pipeline(uid); ok {
		namespace = p.Namespace
	}
	ctx = connector.For(context.WithoutCancel(ctx), connector.Caller{Namespace: namespace}) // it is asked for longer than this call lasts
	o, err := connectors.Poller(ctx, c.exec.environment(), kind, options)
	if o.Place != "" {
		o.Place = namespace + " " + kind + " " + o.Place // each namespace has limits of its own
	}
	return wakeup.ExternalSource(o), err
}

// trials connects to what a file names, and no more.
func (c *controllerRole) trials() *conntest.Service {
	return conntest.New(conntest.Options{Plan: c.services.pipelines.Deploy.PlanFile, Env: c.exec.environment, Describe: c.describeSource, Hide: c.hidden.Text})
}

func (e *executor) openSource(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
	return connectors.OpenSource(ctx, e.environment(), kind, options, rows)
}

func (e *executor) openLookup(ctx context.Context, kind string, options json.RawMessage, key []string, rows *schema.Schema) (connector.Lookup, error) {
	return connectors.OpenLookup(ctx, e.environment(), kind, options, key, rows)
}

func (e *executor) openSink(ctx context.Context, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	return connectors.OpenSink(ctx, e.environment(), kind, options, rows, plan)
}
