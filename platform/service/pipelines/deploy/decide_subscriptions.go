package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// subscriber is a source that reads a named subscription of a message broker.
type subscriber struct {
	connector.Subscription
	source string
}

func subscribersOf(g *jobgraph.Graph) (all []subscriber) {
	for o, c := range physical.Nodes[source.Config](g) {
		if s := connectors.Subscription(c.Connector, c.Options); s.Name != "" {
			all = append(all, subscriber{s, o.ID})
		}
	}
	return all
}

// checkSubscriptions finds sources that would take messages from each other, or from a running pipeline of the same
// namespace.
func (s *Service) checkSubscriptions(ctx context.Context, p *plan) (warnings, error) {
	own := subscribersOf(p.Graph)
	if len(own) == 0 {
		return nil, nil
	}
	readers := map[string]string{}
	for other := range s.Catalog().Pipelines(p.namespace) {
		if other.Name == p.name() || other.Succeeds != nil || !pipelines.Runs(other) {
			continue
		}
		g, err := s.StoredGraph(ctx, other.Current.Graph)
		if err != nil {
			return nil, fmt.Errorf("read the job graph of pipeline %s: %w", other.Name, err)
		}
		for _, r := range subscribersOf(g) {
			readers[r.Name] = "pipeline " + other.Name
		}
	}
	var before []subscriber
	if p.oldGraph != nil {
		before = subscribersOf(p.oldGraph)
	}
	return claimSubscriptions(own, before, readers, p.acceptsLoss || p.File.Inexact)
}

// claimSubscriptions rejects a second reader of an exclusive subscription, and a new second reader of any other. Pipelines
// can divide a queue on purpose, so accepted allows that with a warning. Readers maps the names of subscriptions to their current
// readers.
func claimSubscriptions(own, before []subscriber, readers map[string]string, accepted bool) (found warnings, err error) {
	for i, r := range own {
		twin := slices.IndexFunc(own[:i], func(earlier subscriber) bool { return earlier.Name == r.Name })
		switch other := readers[r.Name]; {
		case other == "":
			readers[r.Name] = "source " + r.source
		case r.Exclusive:
			return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "source %s and %s both use %s, so they would disconnect each other and lose messages", r.source, other, r.Name),
				"use a different client ID for each source, or remove the option; a table with an OPTIONS hint is a separate source")
		case twin >= 0 && (!slices.Contains(before, r) || !slices.Contains(before, own[twin])):
			return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "sources %s and %s both read %s, so each would receive only some of the messages", own[twin].source, r.source, r.Name),
				"read one source in both queries, or use a separate queue or subscription for each; a table with an OPTIONS hint is a separate source")
		case !accepted && !slices.ContainsFunc(before, func(old subscriber) bool { return old.Name == r.Name }):
			return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "source %s and %s both read %s, so each would receive only some of the messages", r.source, other, r.Name),
				"use a separate queue or subscription for each, or stop %s; to divide the messages between them, add --allow-dropped-state, or set '%s' to 'true'", other, pipelinespec.InexactOption)
		default:
			found.add("if both require all messages, use a separate queue or subscription for each",
				"source %s and %s both read %s, so each receives only some of the messages", r.source, other, r.Name)
		}
	}
	return found, nil
}
