package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/platform/access/cli/building"
	"github.com/weirstream/weir/platform/access/modulefile"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
)

// readPipeline reads a pipeline's text. SQL that does not say its name has that of its file.
// The pipeline of a module is what that declares.
func (a *app) readPipeline(ctx context.Context, path string) ([]byte, error) {
	if modulefile.Is(path) {
		if a.env.Local.Declared == nil {
			return nil, errors.New("this build cannot read a pipeline from a module; use a pipeline file")
		}
		return a.env.Local.Declared(ctx, path)
	}
	text, err := a.readText(path, maxPipelineBytes)
	if err != nil || path == "-" {
		return text, err
	}
	return frontend.Named(text, frontend.NameOf(path)), nil
}

// pushNamed pushes the modules that a pipeline file names by paths which are
// there, and warns of those that are older than their source. It gives those that have a
// source and have not been built.
func (a *app) pushNamed(ctx context.Context, c *clients, file string, text []byte) (unbuilt []string, err error) {
	for _, at := range modulePaths(file, text) {
		m := building.Find(at)
		if _, err := os.Stat(at); errors.Is(err, fs.ErrNotExist) {
			if m.Buildable() {
				unbuilt = append(unbuilt, at)
			}
			continue // it may have been pushed before
		}
		if m.Buildable() && m.State() == building.Changed {
			a.caution(at+" is older than its source", "build it first: weir pipeline apply "+file+" --build")
		}
		if err := a.pushFile(ctx, c, at); err != nil {
			return nil, err
		}
	}
	return unbuilt, nil
}

// unpushed warns of modules that a file names by paths and that are not what was pushed last: a
// server that is asked about the file knows that one alone.
func (a *app) unpushed(ctx context.Context, c *clients, file string, text []byte) {
	for _, at := range modulePaths(file, text) {
		digest, err := modulefile.Digest(at)
		if err != nil {
			continue // whoever pushes it says why
		}
		last, err := c.modules.GetModule(ctx, connect.NewRequest(&weirv1.GetModuleRequest{Namespace: a.namespace, Name: planner.ModuleName(at)}))
		if err == nil && last.Msg.GetModule().GetDigest() != digest {
			a.caution(at+" is not what was pushed last, which the answer is about", "weir module push "+at+" changes nothing that runs; then ask again")
		}
	}
}

func (a *app) pushFile(ctx context.Context, c *clients, path string) error {
	wasm, assets, err := modulefile.Read(path)
	if err != nil && !errors.Is(err, modulefile.ErrNoInterpreter) { // which the server may have
		return fmt.Errorf("read module: %w", err)
	}
	name := planner.ModuleName(path)
	p := a.startProgress(waiting(fmt.Sprintf("pushing %s (%s): upload, check, compile", name, size(uint64(len(wasm))))))
	r, err := c.modules.PushModule(ctx, connect.NewRequest(&weirv1.PushModuleRequest{Namespace: a.namespace, Name: name, Wasm: wasm, Assets: assetMessages(assets)}))
	p.end()
	if err != nil {
		return fmt.Errorf("push module %q: %w", name, err)
	}
	if !r.Msg.GetUnchanged() {
		a.confirm("pushed module %s from %s", name, path)
	}
	return nil
}
