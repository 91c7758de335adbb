package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/tools/cli/modulebuild"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// readPipeline reads a pipeline's text. SQL that does not say its name has that of its file.
// The pipeline of a module is what that declares.
func (a *app) readPipeline(ctx context.Context, path string) ([]byte, error) {
	return a.readPipelineAs(ctx, path, "")
}

// readPipelineAs is readPipeline with a default name for SQL, if name is not empty.
func (a *app) readPipelineAs(ctx context.Context, path, name string) ([]byte, error) {
	if modulefile.Is(path) {
		if a.env.Local.Declared == nil {
			return nil, errors.New("this build of weir cannot read a pipeline from a module; use a pipeline file")
		}
		if err := a.ensureRuntime(ctx, path); err != nil {
			return nil, err
		}
		return a.env.Local.Declared(ctx, path)
	}
	text, err := a.readText(path, maxPipelineBytes)
	if err == nil && name != "" {
		return frontend.OfFile(text, name+filepath.Ext(path)), nil
	}
	if err != nil || path == "-" {
		return text, err
	}
	return frontend.OfFile(text, path), nil
}

// pushNamed pushes the module files that a pipeline file names, and returns their digests by module name. It also returns
// the paths of the modules that have a source but have not been built.
func (a *app) pushNamed(ctx context.Context, c *clients, file string, text []byte) (versions map[string]string, unbuilt []string, err error) {
	script := frontend.Parse(nil, text)
	if err := a.checkModuleFiles(ctx, c, file, script); err != nil {
		return nil, nil, err
	}
	versions, processes := map[string]string{}, script.Processes()
	for _, at := range modulePaths(file, script) {
		m := modulebuild.Find(at)
		if _, err := os.Stat(at); errors.Is(err, fs.ErrNotExist) {
			if m.Buildable() {
				unbuilt = append(unbuilt, at)
			}
			continue // it may have been pushed before
		}
		if m.Buildable() && m.State() == modulebuild.Changed {
			a.caution(at+" is older than its source", "build it first: weir pipeline apply "+file+" --build")
		}
		name := planner.ModuleName(at)
		if versions[name], err = a.pushFile(ctx, c, at, processes[name]); err != nil {
			return nil, nil, err
		}
	}
	return versions, unbuilt, nil
}

// checkModuleFiles rejects module files whose names collide, and warns about files that will not be pushed. It
// also selects the namespace that the pipeline file names, because the server looks for the modules there.
func (a *app) checkModuleFiles(ctx context.Context, c *clients, file string, script *frontend.Script) error {
	if err := modulefile.CheckNames(filepath.Dir(file), script.ModulePaths()); err != nil {
		return fail(ExitRefused, err, "a module is named after its file, without the directory and the extension")
	}
	if (a.namespace == "" || a.namespace == DefaultNamespace) && !script.IsSQL() {
		if f, problems := script.Pipeline(); len(problems) == 0 && f.Namespace.Value != "" {
			a.namespace = f.Namespace.Value
		}
	}
	if file == "-" {
		a.warnOfUnpushedFiles(ctx, c, file, script)
	}
	for _, path := range modulePaths(file, script) {
		name := planner.ModuleName(path)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) && a.latestDigest(ctx, c, name) != "" {
			a.caution(path+" was not found, so the server's latest version of module "+name+" is used",
				"correct the path, or refer to the module as "+name+" to use the server's version")
		}
	}
	return nil
}

// warnOfUnpushedFiles warns if a script whose modules are not pushed names a file that differs from the server's module.
func (a *app) warnOfUnpushedFiles(ctx context.Context, c *clients, file string, script *frontend.Script) {
	for _, path := range modulePathsIn(filepath.Dir(file), script) {
		name := planner.ModuleName(path)
		local, err := modulefile.Digest(path)
		if latest := a.latestDigest(ctx, c, name); latest != "" && (err != nil || local != latest) {
			a.caution("the server's latest version of module "+name+" is used instead of "+path, "to use the file, run: weir module push "+path)
		}
	}
}

// latestDigest returns the digest of a module on the server, or an empty string if it cannot be found.
func (a *app) latestDigest(ctx context.Context, c *clients, name string) string {
	r, err := c.modules.GetModule(ctx, connect.NewRequest(&weirv1.GetModuleRequest{Namespace: a.namespace, Name: name}))
	if err != nil {
		return ""
	}
	return r.Msg.GetModule().GetDigest()
}

// localModules describes the modules that applying a file would push, so that the server can
// plan the file with them without storing anything.
func (a *app) localModules(ctx context.Context, c *clients, file string, text []byte) ([]*weirv1.LocalModule, error) {
	script := frontend.Parse(nil, text)
	if err := a.checkModuleFiles(ctx, c, file, script); err != nil {
		return nil, err
	}
	var modules []*weirv1.LocalModule
	processes := script.Processes()
	for _, path := range modulePaths(file, script) {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			continue // apply would use the version on the server
		}
		m, err := a.localModule(ctx, c, path, processes[planner.ModuleName(path)])
		if err != nil {
			return nil, err
		}
		if m != nil {
			modules = append(modules, m)
		}
	}
	return modules, nil
}

// localModule describes a module file. It returns nil if that is the server's latest version.
func (a *app) localModule(ctx context.Context, c *clients, path string, process *manifest.Process) (*weirv1.LocalModule, error) {
	name := planner.ModuleName(path)
	if process != nil {
		module, models, err := readModule(ctx, path, process)
		if err != nil {
			return nil, fail(ExitRefused, err, "fix the module and try again")
		}
		digest, err := modulefile.DigestOf(module, models)
		if err != nil {
			return nil, fail(ExitRefused, err, "fix the module and try again")
		}
		return &weirv1.LocalModule{Name: name, Digest: digest, ManifestJson: string(module)}, nil
	}
	if m := modulebuild.Find(path); m.Buildable() && m.State() == modulebuild.Changed {
		a.caution(path+" is older than its source", "rebuild the module to include the latest changes")
	}
	if err := a.ensureRuntime(ctx, path); err != nil {
		return nil, err
	}
	digest, err := modulefile.Digest(path)
	if err != nil {
		return nil, fmt.Errorf("read module: %w", err)
	}
	if a.latestDigest(ctx, c, name) == digest {
		return nil, nil
	}
	if a.env.Local.Manifest == nil {
		return nil, fmt.Errorf("this build of weir cannot inspect module %s locally; push the module to the server first", path)
	}
	described, err := a.env.Local.Manifest(ctx, path)
	if err != nil {
		return nil, fail(ExitRefused, err, "fix the module and try again")
	}
	return &weirv1.LocalModule{Name: name, Digest: digest, ManifestJson: string(described)}, nil
}

// readModule reads a module for the sandbox, or for a process if that is not nil.
func readModule(ctx context.Context, path string, process *manifest.Process) ([]byte, []frame.Asset, error) {
	if process == nil {
		return modulefile.Read(path)
	}
	return modulefile.ReadForProcess(ctx, path, *process)
}

func (a *app) pushFile(ctx context.Context, c *clients, path string, process *manifest.Process) (digest string, _ error) {
	wasm, assets, err := readModule(ctx, path, process)
	if err != nil && !errors.Is(err, modulefile.ErrNoInterpreter) { // which the server may have
		return "", fmt.Errorf("read module: %w", err)
	}
	name := planner.ModuleName(path)
	r, err := a.pushModule(ctx, c, path, &weirv1.PushModuleRequest{Namespace: a.namespace, Name: name, Wasm: wasm, Assets: assetMessages(assets)})
	if err != nil {
		return "", fmt.Errorf("cannot push module %q: %w", name, err)
	}
	if !r.Msg.GetUnchanged() {
		a.confirm("pushed module %s from %s", name, path)
	}
	return r.Msg.GetModule().GetDigest(), nil
}

// pushModule uploads the module at path. If it is a script whose runtime is missing both here and on
// the server, pushModule installs the runtime and uploads the module again.
func (a *app) pushModule(ctx context.Context, c *clients, path string, req *weirv1.PushModuleRequest) (*connect.Response[weirv1.PushModuleResponse], error) {
	p := a.startProgress(waiting(fmt.Sprintf("pushing %s (%s): upload, check, compile", req.GetName(), size(uint64(len(req.GetWasm()))))))
	r, err := c.modules.PushModule(ctx, connect.NewRequest(req))
	p.end()
	if len(req.GetWasm()) > 0 || !pipelinespec.IsScript(path) || connect.CodeOf(err) != connect.CodeInvalidArgument {
		return r, err
	}
	if err := a.ensureRuntime(ctx, path); err != nil {
		return nil, err
	}
	if req.Wasm, _, _ = modulefile.Read(path); len(req.GetWasm()) == 0 {
		return nil, err
	}
	return a.pushModule(ctx, c, path, req)
}
