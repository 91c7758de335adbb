package pipelines

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// MaxUses bounds the graphs whose topics are remembered.
const MaxUses = 1 << 14

// Uses are the topics, by namespace/name, that a graph reads and writes, its types of
// stateful functions and its materialised views.
type Uses struct {
	Reads, Writes, types []string
	views                []View     // without their pipeline
	ViewReads            []ViewRead // without their reader
	DeadLetters          string     // the topic of its dead letters; empty: there is none
	outside              []string   // what it reads that is no topic
	Sources              []Source
	upserts              map[string][]string // the keys of the topics in Writes that receive upserts
	// Routes are those of its views and sinks. Only UsesOf sets them.
	Routes []Route
	// Appends is the result of AppendedTo. Only UsesOf sets it.
	Appends []string
	// Secrets names the secrets that its operators refer to.
	Secrets []string
	// Workflows are the function types that can be started by ID. Only UsesOf sets them.
	Workflows []string
	// NotBackfilled is set if an operator was changed without a backfill.
	NotBackfilled bool
	// Former and Faults are the results of migrate.IsFormer and migrate.Faults. Only UsesOf sets them.
	Former bool
	Faults error
}

// Source is a source operator.
type Source struct {
	Operator string
	Topic    string // namespace/name; empty for other connectors
}

// Views returns the views of the job graph, without their pipeline. The caller must not modify them.
func (u *Uses) Views() []View { return u.views }

// HasFunctions reports whether the job graph has stateful functions. Only UsesOf sets that.
func (u *Uses) HasFunctions() bool { return len(u.types) > 0 }

// Users names the pipelines that use a topic. Only pipelines in its namespace can do so.
func (s *Service) Users(ctx context.Context, namespace, topic string) (topics.Users, error) {
	var out topics.Users
	key := catalog.Key(namespace, topic)
	for p := range s.Catalog().Pipelines(namespace) {
		u, err := s.UsesOf(ctx, p)
		if err != nil {
			return out, fmt.Errorf("pipeline %s: %w", catalog.Key(p.Namespace, p.Name), err)
		}
		reads, writes := slices.Contains(u.Reads, key), slices.Contains(u.Writes, key)
		if reads {
			out.Readers = append(out.Readers, p.Name)
		}
		if writes {
			out.Writers = append(out.Writers, p.Name)
		}
		if columns, ok := u.upserts[key]; ok {
			out.UpsertWriters, out.UpsertKeys = append(out.UpsertWriters, p.Name), append(out.UpsertKeys, columns)
		}
		if (reads || writes) && Runs(p) {
			out.Running = append(out.Running, p.Name)
		}
	}
	return out, nil
}

// Runs reports whether a pipeline has tasks, or will get them without user action.
func Runs(p *catalog.Pipeline) bool {
	return p.Job.State.Active() || p.ShouldRun() && p.Job.State != catalog.JobFailed && p.Job.State != catalog.JobFinished
}

func (s *Service) UsesOf(ctx context.Context, p *catalog.Pipeline) (Uses, error) {
	s.mu.Lock()
	u, ok := s.uses[p.Current.Graph]
	s.mu.Unlock()
	if ok {
		return u, nil
	}
	g, err := s.StoredGraph(ctx, p.Current.Graph)
	if err != nil {
		return u, err
	}
	u = GraphUses(g)
	u.types, u.Former, u.Faults = FunctionTypes(g), migrate.IsFormer(g), migrate.Faults(g)
	if u.ViewReads, err = ViewReadsOf(g); err != nil {
		return u, err
	}
	for _, o := range g.Operators() {
		if len(u.types) > 0 && registry.FactsOf(o).Workflow != "" {
			u.Workflows = append(u.Workflows, registry.FactsOf(o).Workflow)
		}
	}
	u.Routes, u.Appends = routesOf(g, u.ViewReads), AppendedTo(g)
	if u.views, err = ViewsOf(g); err != nil {
		return u, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.uses) >= MaxUses {
		clear(s.uses)
	}
	s.uses[p.Current.Graph] = u
	return u, nil
}

func GraphUses(g *jobgraph.Graph) Uses {
	u := Uses{upserts: map[string][]string{}}
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			o := &g.Stages[i].Operators[j]
			kind, at := Connection(o)
			u.NotBackfilled = u.NotBackfilled || o.Incomplete
			u.Secrets = append(u.Secrets, secrets.Names(string(o.Config))...)
			if o.Kind == source.Kind {
				u.Sources = append(u.Sources, Source{o.ID, OwnTopic(o)})
			}
			if kind != connectors.Topic {
				if o.Kind == source.Kind && kind != connectors.Values {
					u.outside = append(u.outside, Endpoint(o))
				}
				continue
			}
			if o.Kind == source.Kind {
				u.Reads = append(u.Reads, at.Topic)
			} else {
				u.Writes = append(u.Writes, at.Topic)
				if c, err := physical.Load[sink.Config](o); err == nil && c.Mode == connector.Upsert {
					u.upserts[at.Topic] = c.Key
				}
				if planner.IsDeadLetters(o.ID) {
					u.DeadLetters = at.Topic
				}
			}
		}
	}
	return u
}
