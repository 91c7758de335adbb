package pipelines

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxLocalModules limits the local modules of one request.
const maxLocalModules = 256

// localModulesKey is the context key of a []planner.Module.
type localModulesKey struct{}

// WithLocalModules returns a context in which planning sees the given modules as if they had
// been pushed. The client supplies their manifests, so such a plan must never be applied.
func WithLocalModules(ctx context.Context, list []*weirv1.LocalModule) (context.Context, error) {
	if len(list) > maxLocalModules {
		return nil, problem.Refuse(catalog.ErrInvalid, "the request has %d local modules; the limit is %d", len(list), maxLocalModules)
	}
	modules := make([]planner.Module, len(list))
	for i, m := range list {
		digest, err := ParseDigest(m.GetDigest())
		if err != nil || digest.IsZero() {
			return nil, problem.Refuse(catalog.ErrInvalid, "local module %q has an invalid digest", m.GetName())
		}
		parsed, err := manifest.Parse([]byte(m.GetManifestJson()))
		if err != nil {
			return nil, problem.Refuse(catalog.ErrInvalid, "local module %q has an invalid manifest: %w", m.GetName(), err)
		}
		modules[i] = planner.Module{Name: m.GetName(), Digest: digest.String(), Manifest: parsed}
	}
	return context.WithValue(ctx, localModulesKey{}, modules), nil
}

// LocalModule returns the first local module of ctx that matches.
func LocalModule(ctx context.Context, match func(planner.Module) bool) (planner.Module, bool) {
	modules, _ := ctx.Value(localModulesKey{}).([]planner.Module)
	if i := slices.IndexFunc(modules, match); i >= 0 {
		return modules[i], true
	}
	return planner.Module{}, false
}

func ParseDigest(text string) (catalog.Digest, error) {
	return jobgraph.ParseDigest(strings.TrimPrefix(text, "sha256:"))
}

// ModuleVersions returns the versions of modules by name, as in weirv1.ApplyPipelineRequest.
func ModuleVersions(state *catalog.State, namespace string, modules []catalog.Digest) map[string]string {
	versions := map[string]string{}
	for _, reference := range ModuleReferences(state, namespace, modules) {
		name, version, _ := strings.Cut(reference, "@")
		versions[name] = version
	}
	return versions
}
