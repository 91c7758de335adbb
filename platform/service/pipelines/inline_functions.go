package pipelines

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// missingInlineFunctions returns the inline functions of a script whose modules have not been pushed.
func (s *Service) missingInlineFunctions(namespace string, script *frontend.Script) (missing []frontend.InlineFunction) {
	for _, f := range script.InlineFunctions() {
		if _, ok := s.Catalog().Module(namespace, f.Module); !ok {
			missing = append(missing, f)
		}
	}
	return missing
}

// PushInlineFunctions stores the modules of a script's inline functions. It reports an invalid body as a *ProblemsError.
func (s *Service) PushInlineFunctions(ctx context.Context, namespace string, script *frontend.Script) error {
	missing := s.missingInlineFunctions(namespace, script)
	if len(missing) == 0 {
		return nil
	}
	if role := auth.From(ctx).Role; role != catalog.RoleDeploy && role != catalog.RoleAdmin {
		return problem.Hint(fmt.Errorf("creating an inline function requires the %s role: %w", catalog.RoleDeploy, auth.ErrDenied),
			"use a token with the role deploy")
	}
	if len(missing) > catalog.MaxModules {
		return problem.Refuse(catalog.ErrTooLarge, "the script has %d new inline functions, but the limit is %d; put them in a module", len(missing), catalog.MaxModules)
	}
	for _, f := range missing {
		wasm, assets, err := s.Options.ReadScript(f.File, f.Source)
		if err != nil {
			return &ProblemsError{Problems: []pipelinespec.Problem{f.Problem(err)}}
		}
		pushed, err := s.Options.Modules.Push(ctx, wasm, assets...)
		if errors.Is(err, modules.ErrRefused) {
			return &ProblemsError{Problems: []pipelinespec.Problem{f.Problem(err)}}
		}
		if err == nil {
			_, err = s.Options.Node.Propose(ctx, &catalog.PushModule{
				At: s.Options.Clock().UnixMicro(), Namespace: namespace, Name: f.Module, Digest: catalog.Digest(pushed.Digest),
				Manifest: catalog.Digest(pushed.ManifestDigest), SizeBytes: pushed.SizeBytes,
			})
		}
		if err != nil {
			return fmt.Errorf("cannot push function %s: %w", f.Function, err)
		}
	}
	return nil
}

// InlineModules describes the modules that PushInlineFunctions would store, for a plan that is not applied.
func (s *Service) InlineModules(namespace string, script *frontend.Script) (list []*weirv1.LocalModule) {
	for _, f := range s.missingInlineFunctions(namespace, script) {
		list = append(list, &weirv1.LocalModule{Name: f.Module, Digest: fmt.Sprintf("%x", sha256.Sum256([]byte(f.Source))), ManifestJson: string(f.Manifest())})
	}
	return list
}
