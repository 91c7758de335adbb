package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// world is one version of the catalog as the planner sees it.
type world struct {
	ctx       func() context.Context // the context of the planning call
	state     *catalog.State
	namespace string
	store     *modules.Store
	err       error // why a module's manifest could not be read

	definition *definition // that is being planned; empty if there is none
	options    planOptions
}

// Positioned implements planner.LogSharing.
func (w *world) Positioned() *jobgraph.Graph {
	return cmp.Or(w.definition.oldGraph, w.definition.replaced)
}

// Before implements planner.Revised.
func (w *world) Before() *jobgraph.Graph { return w.definition.oldGraph }

// Discards implements planner.Continuation.
func (w *world) Discards(operatorID string) bool {
	return slices.Contains(w.options.discarded, operatorID)
}

// ResetsOffsets implements planner.Continuation.
func (w *world) ResetsOffsets() bool { return w.definition.resetsPositions() }

// moduleVersionsKey is the context key for the module versions of an ApplyPipelineRequest.
type moduleVersionsKey struct{}

// WithModuleVersions returns a context in which planning uses the given versions of modules, as sha256:HEX by name.
func WithModuleVersions(ctx context.Context, versions map[string]string) context.Context {
	return context.WithValue(ctx, moduleVersionsKey{}, versions)
}

// Module returns the version of a module that name@sha256:<hex> or the request identifies. Otherwise, it returns the
// version that a retained revision uses, or else the latest one.
func (w *world) Module(name string) (planner.Module, bool) {
	if m, ok := pipelines.LocalModule(w.ctx(), func(m planner.Module) bool {
		return m.Name == name || m.Name+"@"+m.Digest == strings.Replace(name, "@sha256:", "@", 1)
	}); ok {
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
	for _, candidate := range m.Versions {
		if w.definition.retains(candidate.Digest) {
			v = candidate
		}
	}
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

// retains reports whether the text of a retained revision was planned with a module.
func (d *definition) retains(module catalog.Digest) bool {
	return d.retained != nil && slices.Contains(d.retained.Modules, module) && (d.retained.Canary == 0 || !onlyOthers(d.same, module))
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

// Tables lists the persistent tables and views of a namespace.
func (s *Service) Tables(namespace string) (out []*catalog.Table) {
	for t := range s.Catalog().Tables(namespace) {
		if t.Kind == "" {
			out = append(out, t)
		}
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
	return &world{ctx: func() context.Context { return ctx }, state: s.Catalog(), namespace: namespace, store: s.Options.Modules, definition: &definition{}}
}
