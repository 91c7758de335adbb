package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/tools/cli/modulebuild"
)

// modulePaths returns the modules that a pipeline file references by path, as seen from the working directory. It
// returns none if the file does not parse, because planning reports that error.
func modulePaths(file string, script *frontend.Script) []string {
	if file == "-" {
		return nil
	}
	return modulePathsIn(filepath.Dir(file), script)
}

func modulePathsIn(dir string, script *frontend.Script) []string {
	paths := script.ModulePaths()
	for i, path := range paths {
		if !filepath.IsAbs(path) {
			paths[i] = filepath.Join(dir, filepath.FromSlash(path))
		}
	}
	return paths
}

// buildChanged builds the modules of a pipeline file that are missing, or whose source has changed since their last
// build.
func (a *app) buildChanged(ctx context.Context, file string) error {
	text, err := a.readPipeline(ctx, file)
	if err != nil {
		return fmt.Errorf("read pipeline: %w", err)
	}
	return a.buildModules(ctx, modulePaths(file, frontend.Parse(nil, text)))
}

func (a *app) buildModules(ctx context.Context, paths []string) error {
	for _, path := range paths {
		m := modulebuild.Find(path)
		if !m.Buildable() {
			continue
		}
		state := m.State()
		if state == modulebuild.Current {
			continue
		}
		err := a.build(ctx, m)
		if errors.Is(err, modulebuild.ErrToolNotInstalled) && state == modulebuild.Changed {
			a.caution(fmt.Sprintf("%s is older than its source, but its build tool is not installed; using the existing module", path), "")
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *app) build(ctx context.Context, m modulebuild.Module) error {
	start := time.Now()
	if !a.env.ErrTerminal {
		a.confirm("compiling %s…", m.Path) // the first build includes all imports and is slow
	}
	p := a.startProgress(waiting("compiling " + m.Path))
	err := m.Build(ctx)
	p.end()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, modulebuild.ErrToolNotInstalled):
		return fail(ExitFailure, err, "install the build tool, or build the module elsewhere and copy it here")
	case err != nil:
		return fail(ExitRefused, err, "fix the source code, or build the module manually")
	}
	a.confirm("built %s (%s)", m.Path, span(time.Since(start)))
	return nil
}

// caution prints a warning to standard error.
func (a *app) caution(text, hint string) {
	p := a.errs()
	fmt.Fprintf(a.env.Stderr, "%s %s\n", p.yellow("warning:"), text)
	if hint != "" {
		fmt.Fprintf(a.env.Stderr, "%s %s\n", p.bold("hint: "), hint)
	}
}
