package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/base/shellquote"
	"github.com/weirstream/weir/platform/tools/cli/scaffold"
	"github.com/weirstream/weir/platform/tools/cli/sdkbundle"
)

func (a *app) initCommand() *cobra.Command {
	lang, kind := scaffold.Languages[0], scaffold.Templates[0]
	languages := append([]string{scaffold.SQL}, scaffold.Languages...)
	cmd := &cobra.Command{
		Use:   "init DIR",
		Short: "Create a project from a template",
		Long: `Create a project in a new or empty directory. It contains a manifest, a pipeline, a test,
a GitHub Actions workflow and AGENTS.md. Run weir test in the directory to test it.

With --lang sql, the project contains only SQL. With another language, it also contains
a module with one function, and a copy of the SDK, which is embedded in the weir binary:

  --template map        stateless function: one output row per input row
  --template keyed      keyed state: a count per user (the default)
  --template timer      keyed state and an event-time timer: sessions per user
  --template function   stateful functions that exchange immediate and delayed messages
  --template scalar     scalar function (UDF) and a SQL query that calls it`,
		Example: `  weir init --lang sql revenue
  weir init --lang go clicks
  weir init --lang python clicks
  weir init --lang typescript clicks
  weir init --lang rust clicks
  weir init --lang java clicks
  weir init --lang c --template timer sessions`,
		Args: names("DIR"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(languages, lang) {
				return usageError(fmt.Errorf("unknown language %q", lang), "supported languages: %s (for Kotlin, start from java)", strings.Join(languages, ", "))
			}
			if !slices.Contains(scaffold.Templates, kind) {
				return usageError(fmt.Errorf("unknown template %q", kind), "available templates: %s", strings.Join(scaffold.Templates, ", "))
			}
			if lang == scaffold.SQL && cmd.Flags().Changed("template") {
				return usageError(errors.New("a SQL project has no templates"), "remove --template, or choose another language")
			} else if lang == scaffold.SQL {
				kind = "view"
			}
			name, err := a.initProject(args[0], lang, kind)
			if err != nil {
				return err
			}
			if err := a.ensureRuntimes(cmd.Context(), pipelineOf(args[0])); err != nil {
				a.caution(err.Error(), "the project was created; run weir test to retry the installation")
			}
			a.confirm("created %s: template %s in %s\nnext:\n  cd %s\n  weir test\n  weir dev", name, kind, lang, shellquote.Word(args[0]))
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&lang, "lang", lang, strings.Join(languages, ", "))
	f.StringVar(&kind, "template", kind, strings.Join(scaffold.Templates, ", "))
	must(cmd.RegisterFlagCompletionFunc("lang", cobra.FixedCompletions(languages, cobra.ShellCompDirectiveNoFileComp)))
	must(cmd.RegisterFlagCompletionFunc("template", cobra.FixedCompletions(scaffold.Templates, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// notInNames is what a pipeline's name cannot have.
var notInNames = lazyregexp.New(`[^a-z0-9_-]+`)

func (a *app) initProject(dir, lang, kind string) (name string, err error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	name = strings.Trim(notInNames.ReplaceAllString(strings.ToLower(filepath.Base(abs)), "-"), "-_")
	if name == "" {
		return "", usageError(fmt.Errorf("cannot derive a project name from directory %q", dir), "use a directory name that contains letters or digits")
	}
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 {
		return "", fail(ExitConflict, fmt.Errorf("%s is not empty", dir), "specify a new or empty directory")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	files, err := scaffold.Files(kind, lang, scaffold.Project{Name: name})
	if err != nil {
		return "", usageError(err, "choose another template, or use --lang go")
	}
	for _, f := range files {
		if err := writeFile(filepath.Join(dir, filepath.FromSlash(f.Path)), f.Data, f.Mode); err != nil {
			return "", err
		}
	}
	if lang == scaffold.SQL {
		return name, nil
	}
	sdk, err := sdkbundle.Files(lang)
	if err != nil {
		return "", err
	}
	if err := writeTree(filepath.Join(dir, scaffold.SDKFolder), sdk); err != nil || lang != "typescript" {
		return name, err
	}
	// What npm install would do, which needs no network here but time.
	if err := os.Mkdir(filepath.Join(dir, "node_modules"), 0o755); err != nil {
		return name, err
	}
	return name, os.Symlink(filepath.Join("..", scaffold.SDKFolder), filepath.Join(dir, "node_modules", "weir"))
}

func writeTree(to string, files map[string][]byte) error {
	for name, data := range files {
		if err := writeFile(filepath.Join(to, filepath.FromSlash(name)), data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(path string, data []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, mode)
}
