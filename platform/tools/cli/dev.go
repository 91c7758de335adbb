package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/spf13/cobra"
)

// pipelineFile is the name that dev and test look for, and pipelineQuery the next.
const (
	pipelineFile  = "pipeline.yaml"
	pipelineQuery = "pipeline.sql"
)

// pipelineOf is the pipeline of a project.
func pipelineOf(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, pipelineFile)); err != nil {
		if _, err := os.Stat(filepath.Join(dir, pipelineQuery)); err == nil {
			return filepath.Join(dir, pipelineQuery)
		}
	}
	return filepath.Join(dir, pipelineFile)
}

func (a *app) devCommand() *cobra.Command {
	o := DevOptions{Log: a.env.Stderr}
	var environment string
	cmd := &cobra.Command{
		Use:   "dev [DIR]",
		Short: "Run a project on a temporary server and reload it on every change",
		Long: `Start a temporary server, build and push the project's module, create missing topics
and apply the pipeline. Whenever a file changes, rebuild and reapply the pipeline,
preserving its state. If a build fails, the current revision keeps running.

If weir-project.yaml lists other files, the whole project is deployed to the default
namespace, as by weir apply with all losses accepted.

Output records go to standard output. Function logs and status messages go to standard
error: "ready" means that the pipeline is running, and the "try" line that follows
shows a command that sends a sample record.

Press Ctrl-C to stop the server and delete its data.`,
		Example: `  weir dev
  weir dev ./alert --topic flights=testdata/flights.jsonl
  weir dev --build 'make module.wasm'`,
		Args: atMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			if a.env.Local.RunDev == nil {
				return errNotBuiltIn(cmd)
			}
			if err := a.devTarget(cmd.Context(), &o, args, environment); err != nil {
				return err
			}
			a.devEvents(&o)
			return asked(cmd.Context(), a.env.Local.RunDev(cmd.Context(), o))
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Pipeline, "pipeline", "", "pipeline file (default: DIR/"+pipelineFile+" or DIR/"+pipelineQuery+")")
	a.environmentFlag(cmd, &environment)
	f.StringVar(&o.Build, "build", "", "command that builds the module (default: detected from the project)")
	f.StringVar(&o.Listen, "listen", "127.0.0.1:0", "listen address of the API; port 0 selects a free port")
	f.StringArrayVar(&o.Topics, "topic", nil, "publish FILE to topic NAME at startup and whenever the file grows (NAME=FILE); can be repeated")
	return cmd
}

// devEvents shows what happens in colours where a person looks.
func (a *app) devEvents(o *DevOptions) {
	p := paint(a.colours(a.env.ErrTerminal))
	var mu sync.Mutex // one line at a time, whoever writes it
	o.Say = func(e DevEvent) {
		if a.quiet && e.Step != DevFailed {
			return
		}
		word := p.green(string(e.Step))
		if e.Step == DevFailed {
			word = p.red(string(e.Step))
		}
		took := ""
		if e.Took > 0 {
			took = p.dim(" (" + span(e.Took) + ")")
		}
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(a.env.Stderr, "%s %s%s\n", word, e.Text, took)
	}
	o.Output = func(topic string, record []byte) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(a.env.Stdout, "%s %s\n", a.out().bold(topic), record)
	}
	o.Guest = func(level, operator, text string) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(a.env.Stderr, "%s %s %s\n", p.dim(operator), p.yellow(level), text)
	}
}

// projectDir is the one argument or the present folder; it must have a pipeline file.
func projectDir(args []string, pipeline string) (string, error) {
	dir := "."
	if len(args) == 1 {
		dir = args[0]
	}
	if pipeline != "" {
		return dir, nil
	}
	if _, err := os.Stat(pipelineOf(dir)); err != nil && isProject(dir) {
		return "", fail(ExitNotFound, fmt.Errorf("no tests in %s", filepath.Join(dir, projectTests)), "add a YAML file there; see weir test --help")
	} else if err != nil {
		return "", fail(ExitNotFound, fmt.Errorf("%s not found in %s", pipelineFile, dir),
			"specify another directory, select a file with --pipeline, or create a project with: weir init --lang go DIR")
	}
	return dir, nil
}
