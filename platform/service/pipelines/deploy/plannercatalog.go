package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/aggregate"
	"github.com/weirstream/weir/platform/engine/operator/join"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// world is one version of the catalog as the planner sees it.
type world struct {
	ctx       func() context.Context // the context of the planning call
	state     *catalog.State
	namespace string
	store     *modules.Store
	before    *jobgraph.Graph // the graph whose state the pipeline continues from; nil if it starts empty
	err       error           // why a module's manifest could not be read
	same      *jobgraph.Graph // the graph with which the same file already runs; nil if the file is new or has changed
	discarded []string        // operators of before whose state is not to be reused
	elsewhere bool            // sources do not continue at their positions

	replaced     *jobgraph.Graph // of the pipeline that a backfill replaces
	separateLogs bool            // CDC sources do not share connections
}

// Renewed implements planner.Renewal.
func (w *world) Renewed() bool {
	return w.same == nil || pipelines.AnyOperator(w.same, func(o *jobgraph.Operator) bool {
		return (o.Kind == aggregate.Kind || o.Kind == join.Kind) && len(o.Outputs) > 1
	})
}

// BoundsTime implements planner.Bounding.
func (w *world) BoundsTime() bool {
	return w.same == nil || pipelines.AnyOperator(w.same, func(o *jobgraph.Operator) bool {
		var c source.Config
		return o.Kind == source.Kind && json.Unmarshal(o.Config, &c) == nil && c.MaxAheadMs > 0
	})
}

// Before implements planner.Revised.
func (w *world) Before() *jobgraph.Graph { return w.before }

// Discards implements planner.Continuation.
func (w *world) Discards(operatorID string) bool { return slices.Contains(w.discarded, operatorID) }

// ResetsOffsets implements planner.Continuation.
func (w *world) ResetsOffsets() bool { return w.elsewhere }

// moduleVersionsKey is the context key for the module versions of an ApplyPipelineRequest.
type moduleVersionsKey struct{}

// Module returns the version of a module that name@sha256:<hex> or the request identifies, or else the latest version.
func (w *world) Module(name string) (planner.Module, bool) {
	if m, ok := pipelines.LocalModule(w.ctx(), func(m planner.Module) bool { return m.Name == name }); ok {
		return m, true
	}
	name, version, pinned := strings.Cut(name, "@")
	if versions, ok := w.ctx().Value(moduleVersionsKey{}).(map[string]string); ok && !pinned {
		version, pinned = versions[name]
	}
	m, ok := w.state.Module(w.namespace, name)
	if !ok {
		return planner.Module{}, false
	}
	v := m.Latest()
	if pinned {
		d, err := pipelines.ParseDigest(version)
		if err != nil {
			return planner.Module{}, false
		}
		if v, ok = m.Version(d); !ok {
			return planner.Module{}, false
		}
	}
	manifest, err := w.store.Manifest(w.ctx(), v.Digest.String())
	if err != nil {
		w.err = fmt.Errorf("cannot read the manifest of module %s: %w", name, err)
		return planner.Module{}, false
	}
	return planner.Module{Name: name, Digest: v.Digest.String(), Manifest: manifest}, true
}

func (w *world) ModuleNames() []string {
	var names []string
	for m := range w.state.Modules(w.namespace) {
		names = append(names, m.Name)
	}
	return names
}

func (w *world) Topic(name string) (jetstream.Topic, bool) {
	t, ok := w.state.Topic(w.namespace, name)
	if !ok {
		return jetstream.Topic{}, false
	}
	return topics.Convert(t), true
}

func (w *world) HasSecret(name string) bool {
	_, ok := w.state.Secret(w.namespace, name)
	return ok
}

func (w *world) TopicNames() []string {
	var names []string
	for t := range w.state.Topics(w.namespace) {
		names = append(names, t.Name)
	}
	return names
}

// Module returns the latest version of a module, as the planner sees it.
func (s *Service) Module(ctx context.Context, namespace, name string) (planner.Module, bool) {
	return s.worldOf(ctx, namespace).Module(name)
}

// ModuleNames lists the modules of a namespace.
func (s *Service) ModuleNames(namespace string) []string {
	return s.worldOf(context.Background(), namespace).ModuleNames()
}

// Table returns the statement that defines a persistent table or view, or an empty string if there is none.
func (s *Service) Table(namespace, name string) string {
	return tablesOf(s.Catalog(), namespace)(name)
}

// Tables lists the persistent tables and views of a namespace.
func (s *Service) Tables(namespace string) (out []*catalog.Table) {
	for t := range s.Catalog().Tables(namespace) {
		out = append(out, t)
	}
	return out
}

func tablesOf(state *catalog.State, namespace string) frontend.Tables {
	return func(name string) string {
		if t, ok := state.Table(namespace, name); ok {
			return t.Statement
		}
		return ""
	}
}

func (s *Service) worldOf(ctx context.Context, namespace string) *world {
	return &world{ctx: func() context.Context { return ctx }, state: s.Catalog(), namespace: namespace, store: s.Options.Modules}
}
