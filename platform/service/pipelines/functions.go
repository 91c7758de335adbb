package pipelines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// keepReplies is the retention of the replies to calls.
const keepReplies = time.Hour

// maxTypes bounds the types whose pipeline is remembered.
const maxTypes = 100_000

// FunctionTopic is a topic that a pipeline has for itself.
type FunctionTopic struct {
	Name, System string
	Retention    time.Duration // 0 means indefinitely
}

// FunctionTopics lists the topics that applying makes, but that of dead letters, which others may share.
func FunctionTopics(pipeline string) []FunctionTopic {
	return []FunctionTopic{
		{planner.MessagesTopic(pipeline), topics.SystemMessages, 0}, // see TrimMessages
		{planner.RepliesTopic(pipeline), topics.SystemReplies, keepReplies},
	}
}

// DropFunctionTopics removes the topics of a deleted pipeline's functions: another of its
// name must not be given its messages.
func (s *Service) DropFunctionTopics(ctx context.Context, namespace, pipeline string) error {
	var errs []error
	for _, t := range FunctionTopics(pipeline) {
		found, ok := s.Catalog().Topic(namespace, t.Name)
		if !ok || found.System != t.System {
			continue
		}
		if _, err := s.Options.Topics.Delete(ctx, &weirv1.DeleteTopicRequest{Namespace: namespace, Name: t.Name}); err != nil && !errors.Is(err, catalog.ErrNotFound) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// FunctionTypes lists the types of stateful functions in a graph.
func FunctionTypes(g *jobgraph.Graph) []string {
	for _, o := range g.Operators() {
		if registry.Of(o.Kind).Messages == registry.RoutesMessages { // a graph has one such operator
			return registry.FactsOf(o).FunctionTypes
		}
	}
	return nil
}

// TypeTaken finds another pipeline of the namespace that has one of a graph's types; empty if none has.
func (s *Service) TypeTaken(ctx context.Context, state *catalog.State, namespace, pipeline string, g *jobgraph.Graph) (other, taken string, err error) {
	mine := FunctionTypes(g)
	if len(mine) == 0 {
		return "", "", nil
	}
	for other := range state.Pipelines(namespace) {
		if other.Name == pipeline {
			continue
		}
		u, err := s.UsesOf(ctx, other)
		if err != nil {
			return "", "", fmt.Errorf("cannot read the function types of pipeline %s: %w", other.Name, err)
		}
		for _, t := range mine {
			if slices.ContainsFunc(u.types, func(o string) bool { return functions.Overlap(o, t) }) {
				return other.Name, t, nil
			}
		}
	}
	return "", "", nil
}

// WithType finds the pipeline of a namespace that has a type. Its answer is
// remembered and looked at again, so that finding costs the same however many
// pipelines there are.
func (s *Service) WithType(ctx context.Context, namespace, name string) (*catalog.Pipeline, bool, error) {
	state, key := s.Catalog(), catalog.Key(namespace, name)
	s.mu.Lock()
	uid, known := s.types[key]
	s.mu.Unlock()
	if p, ok := state.Pipeline(uid); known && ok {
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			return nil, false, err
		}
		if functions.Covers(u.types, name) {
			return p, true, nil
		}
	}
	for p := range state.Pipelines(namespace) {
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			return nil, false, fmt.Errorf("cannot read the function types of pipeline %s: %w", p.Name, err)
		}
		if !functions.Covers(u.types, name) {
			continue
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.types) >= maxTypes {
			clear(s.types)
		}
		s.types[key] = p.UID
		return p, true, nil
	}
	return nil, false, nil
}

// FunctionType is a type and the pipeline that has it.
type FunctionType struct {
	Name     string
	Pipeline *catalog.Pipeline
}

// Types lists a namespace's types by name.
func (s *Service) Types(ctx context.Context, namespace string) ([]FunctionType, error) {
	var out []FunctionType
	for p := range s.Catalog().Pipelines(namespace) {
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			return nil, fmt.Errorf("cannot read the function types of pipeline %s: %w", p.Name, err)
		}
		for _, t := range u.types {
			out = append(out, FunctionType{t, p})
		}
	}
	slices.SortFunc(out, func(a, b FunctionType) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

// Graph reads the graph of a pipeline's current revision.
func (s *Service) Graph(ctx context.Context, p *catalog.Pipeline) (*jobgraph.Graph, error) {
	return s.StoredGraph(ctx, p.Current.Graph)
}

// Manifest is what a module says of itself, by its digest.
func (s *Service) Manifest(ctx context.Context, digest string) (*manifest.Manifest, error) {
	if m, ok := LocalModule(ctx, func(m planner.Module) bool { return m.Digest == digest }); ok {
		return m.Manifest, nil
	}
	return s.Options.Modules.Manifest(ctx, digest)
}

// TopicOf names the topic that a source or sink of a graph is connected to, as
// namespace/name; empty: it is connected to none.
func TopicOf(o *jobgraph.Operator) string {
	_, at := Connection(o)
	return at.Topic
}
