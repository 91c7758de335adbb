package cli

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/platform/tools/runtimes"
)

// noDownloadVariable disables the automatic installation of runtimes.
const noDownloadVariable = "WEIR_NO_DOWNLOAD"

func (a *app) runtimeCommand() *cobra.Command {
	return group("runtime", "Install the Python and JavaScript runtimes", `Python, TypeScript and JavaScript functions run in an interpreter that is compiled to
WebAssembly. Release archives, packages and images include both runtimes.`, a.runtimeInstallCommand())
}

func (a *app) runtimeInstallCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "install python|javascript",
		Short: "Build a runtime and store it in the user's cache",
		Long: `Download the interpreter's source and a C compiler (about 130 MB), verify their
checksums, and build the runtime. This takes a few minutes and does not require root.
The command prints the path of the runtime. If the runtime is already installed, it is
not built again.

Commands such as weir init, weir test, weir dev and weir pipeline apply install a missing
runtime automatically, unless ` + noDownloadVariable + ` is set. A server never downloads anything.

To download from your own server instead, set ` + runtimes.MirrorVariable + ` to the URL of a
directory that contains the files.`,
		Example:   "  weir runtime install python\n  weir runtime install javascript",
		Args:      names("LANGUAGE"),
		ValidArgs: []string{runtimes.Python.Name, runtimes.JavaScript.Name},
		RunE: func(cmd *cobra.Command, args []string) error {
			r, ok := runtimes.ByName(args[0])
			if !ok {
				return usageError(fmt.Errorf("unknown runtime %q", args[0]), "available runtimes: python, javascript")
			}
			if a.env.Local.InstallRuntime == nil {
				return errNotBuiltIn(cmd)
			}
			path, err := r.Path()
			if err != nil {
				return err
			}
			if _, err := os.Stat(path); err != nil {
				if err := a.installRuntime(cmd.Context(), r); err != nil {
					return err
				}
			}
			fmt.Fprintln(a.env.Stdout, path)
			return nil
		},
	}
}

func (a *app) installRuntime(ctx context.Context, r runtimes.Runtime) error {
	start := time.Now()
	a.confirm("installing the %s runtime; this is required only once", r.Name)
	p := a.startProgress(waiting("elapsed"))
	_, err := a.env.Local.InstallRuntime(ctx, r, func(step string) {
		p.end()
		a.confirm("  %s", step)
		p = a.startProgress(waiting("elapsed"))
	})
	p.end()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return fail(ExitFailure, err, "retry with: weir runtime install %s", r.Name)
	}
	a.confirm("installed the %s runtime (%s)", r.Name, span(time.Since(start)))
	return nil
}

// ensureRuntime installs the runtime of a script if it is missing. It ignores other modules.
func (a *app) ensureRuntime(ctx context.Context, module string) error {
	if a.env.Local.InstallRuntime == nil || a.env.Getenv(noDownloadVariable) != "" {
		return nil
	}
	if r, missing := modulefile.MissingRuntime(module); missing {
		return a.installRuntime(ctx, r)
	}
	return nil
}

// ensureRuntimes installs the missing runtimes of the scripts that a pipeline file references.
func (a *app) ensureRuntimes(ctx context.Context, pipeline string) error {
	if modulefile.Is(pipeline) {
		return a.ensureRuntime(ctx, pipeline)
	}
	var text []byte
	if info, err := os.Stat(pipeline); err == nil && info.Mode().IsRegular() { // a pipe can be read only once
		text, _ = a.readPipeline(ctx, pipeline) // the caller reports an unreadable file
	}
	return a.ensureRuntimesOf(ctx, pipeline, frontend.Parse(nil, text))
}

func (a *app) ensureRuntimesOf(ctx context.Context, pipeline string, script *frontend.Script) error {
	processes := script.Processes()
	for _, module := range modulePaths(pipeline, script) {
		if processes[planner.ModuleName(module)] != nil {
			continue
		}
		if err := a.ensureRuntime(ctx, module); err != nil {
			return err
		}
	}
	return nil
}
