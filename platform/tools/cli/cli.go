// Package cli is the command weir: what a person types, what a script reads.
// Client commands use nothing but the Connect API, and the format of backups to look
// into one. Commands that run something
// in this process (server, dev, run, test) hand plain options to the functions
// of a Local, which the main package fills in. It must not know how a server is
// built, nor any storage, log or sandbox behind it.
package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
)

// Defaults of the flags that every client command shares.
const (
	DefaultServer    = "http://127.0.0.1:7070"
	DefaultNamespace = "default"
)

// Env is the world around the command; tests replace it whole.
type Env struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Getenv reads an environment variable.
	Getenv func(string) string
	// InTerminal says whether a person can be asked.
	InTerminal bool
	// OutTerminal and ErrTerminal say where a person reads: colours and
	// progress go only there.
	OutTerminal, ErrTerminal bool
	// Build describes the program itself.
	Build Build
	// Local runs what needs more than the API.
	Local Local
	// Manual contains the pages that weir docs shows.
	Manual fs.FS
}

// Build is what `weir version` says of the client.
type Build struct {
	Version  string
	Revision string
	Go       string
}

// Process is the Env of this process.
func Process(build Build, local Local, manual fs.FS) Env {
	return Env{
		Manual: manual,
		Stdin:  os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, Getenv: os.Getenv,
		InTerminal:  term.IsTerminal(int(os.Stdin.Fd())),
		OutTerminal: term.IsTerminal(int(os.Stdout.Fd())),
		ErrTerminal: term.IsTerminal(int(os.Stderr.Fd())),
		Build:       build, Local: local,
	}
}

// Main runs one command line, without the program's name, and returns the exit
// code. The context ends by a signal.
func Main(ctx context.Context, args []string, env Env) int {
	a := &app{env: env}
	root := a.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return ExitOK
	}
	if file, ok := errors.AsType[*FileError](err); ok && ctx.Err() == nil && !isFailure(err) {
		text, _ := os.ReadFile(file.File) // without the text the problems are shown without their lines
		a.printProblems(file.File, asUTF8(text), file.Problems, refusal)
		err = said(ExitRefused)
	} else if ctx.Err() != nil && !isFailure(err) {
		err = said(ExitInterrupted)
	}
	f := explain(err)
	if a.errorFormat == formatJSON {
		a.printErrorJSON(f)
	} else {
		f.print(env.Stderr, a.colours(env.ErrTerminal))
	}
	return f.exit
}

// app holds what the flags of the root say.
type app struct {
	env       Env
	server    string
	namespace string
	token     string
	tls       tlsfiles.Files
	noColor   bool
	quiet     bool
	before    int    // lines that a shell puts in front of what was written
	sqlFile   string // the file of weir sql -f
	sqlAfter  string // the value of weir sql --after

	errorFormat outputFormat
	problems    []fileProblem // collected by printProblems for printErrorJSON

	sqlExpanded    bool // the shell's \x
	escapeFormulas bool // weir sql --escape-formulas
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "weir",
		Short: "Stateful stream processing with SQL and WebAssembly functions",
		Long: `Weir is a stateful stream processor. It runs SQL queries and WebAssembly functions
over partitioned topics and external systems, with exactly-once results.

To see it in action, run weir demo. To get started, start a server and run the other
commands against it:

  weir server --data-dir ./weir-data
  weir topic create flights --partitions 8
  weir topic publish flights --file flights.jsonl --key origin
  weir sql -e "SELECT origin, COUNT(*) FROM flights GROUP BY origin"
  weir pipeline apply pipeline.yaml
  weir topic read alerts --from start

Results go to standard output. Progress, confirmations and errors go to standard
error. A file name of - means standard input or output. Every listing supports
-o json. For exit codes, see weir help exit-codes.

Client commands use only the public API. They connect to --server or WEIR_SERVER. If
you list several URLs, separated by commas, the first reachable server is used. The
default is ` + DefaultServer + `.`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	a.addVersionFlag(root)
	root.SetIn(a.env.Stdin)
	root.SetOut(a.env.Stdout)
	root.SetErr(a.env.Stderr)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if rest := cmd.Flags().Args(); len(rest) > 0 && cmd.HasSubCommands() {
			return noSuchCommand(cmd, rest) // its flags are not known for that reason
		}
		if hint := cmp.Or(removedFlagHint(cmd.Flags(), err), plainFile(cmd, err), fixedTopicSetting(cmd, err)); hint != "" {
			return usageError(err, "%s", hint)
		}
		if invalid := (*pflag.InvalidValueError)(nil); errors.As(err, &invalid) {
			return flagValueError(cmd, invalid)
		}
		return usageError(err, "see: %s --help", cmd.CommandPath())
	})
	flags := root.PersistentFlags()
	flags.StringVar(&a.server, "server", orDefault(a.env.Getenv("WEIR_SERVER"), DefaultServer), "server URL, or a comma-separated list of URLs to try in order (or WEIR_SERVER)")
	flags.StringVar(&a.namespace, "namespace", orDefault(a.env.Getenv("WEIR_NAMESPACE"), DefaultNamespace), "namespace of topics, modules and pipelines (or WEIR_NAMESPACE)")
	flags.StringVar(&a.token, "token", "", "authentication token (or WEIR_TOKEN, which is not visible in the process list)")
	flags.StringVar(&a.tls.CA, "tls-ca", a.env.Getenv("WEIR_TLS_CA"), "PEM file of CA certificates to trust instead of the system's (or WEIR_TLS_CA)")
	flags.StringVar(&a.tls.Cert, "tls-cert", a.env.Getenv("WEIR_TLS_CERT"), "PEM file of the client certificate, for mutual TLS (or WEIR_TLS_CERT)")
	flags.StringVar(&a.tls.Key, "tls-key", a.env.Getenv("WEIR_TLS_KEY"), "PEM file of the client certificate's private key (or WEIR_TLS_KEY)")
	must(root.RegisterFlagCompletionFunc("namespace", a.completeFlag(namespaceNames)))
	flags.BoolVar(&a.noColor, "no-color", false, "disable colored output (or NO_COLOR)")
	a.errorFormat = outputFormat(orDefault(a.env.Getenv("WEIR_ERROR_FORMAT"), "text"))
	flags.Var(&formatFlag{&a.errorFormat, []string{"text", string(formatJSON)}}, "error-format", "format of errors: text or json (or WEIR_ERROR_FORMAT)")
	flags.BoolVarP(&a.quiet, "quiet", "q", false, "print only results and errors, without progress or confirmations")

	root.AddGroup(
		&cobra.Group{ID: groupStart, Title: "Get started:"},
		&cobra.Group{ID: groupRun, Title: "Run:"},
		&cobra.Group{ID: groupManage, Title: "Manage:"},
		&cobra.Group{ID: groupLook, Title: "Inspect:"},
	)
	root.SetHelpCommandGroupID(groupLook)
	root.SetCompletionCommandGroupID(groupLook)
	for _, group := range []struct {
		id       string
		commands []*cobra.Command
	}{
		{groupStart, []*cobra.Command{a.demoCommand(), a.serverCommand(), a.topicCommand(), a.sqlCommand(), a.initCommand(), a.devCommand(), a.testCommand(), a.diffCommand(), a.applyCommand(), a.docsCommand()}},
		{groupRun, []*cobra.Command{a.workerCommand(), a.clusterCommand(), a.runCommand(), a.runtimeCommand(), a.benchCommand()}},
		{groupManage, []*cobra.Command{a.rollbackCommand(), a.changeSetCommand(), a.moduleCommand(), a.pipelineCommand(), a.checkpointCommand(), a.savepointCommand(), a.backupCommand(), a.upgradeCommand(), a.stateCommand(), a.functionCommand(), a.statefunCommand(), a.deadLetterCommand(), a.namespaceCommand(), a.tokenCommand(), a.loginCommand(), a.logoutCommand(), a.secretCommand(), a.controllerCommand(), a.storeCommand(), a.kubernetesCommand(), a.connectorCommand()}},
		{groupLook, []*cobra.Command{a.whyCommand(), a.debugCommand(), a.usageCommand(), a.auditCommand(), a.doctorCommand(), a.versionCommand()}},
	} {
		for _, c := range group.commands {
			c.GroupID = group.id
			root.AddCommand(c)
		}
	}
	root.AddCommand(exitCodesTopic())
	acceptDays(root)
	return root
}

// Groups of commands in `weir help`.
const (
	groupStart  = "start"
	groupRun    = "run"
	groupManage = "manage"
	groupLook   = "look"
)

// group is a command that only holds others.
func group(use, short, long string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, Long: long,
		Args: noSuchCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(commands...)
	return c
}

// suggestWithin is the number of typing mistakes over which a command's name is
// still recognised.
const suggestWithin = 2

// noSuchCommand refuses an argument where a command's name is wanted, and names
// the nearest.
func noSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	hint := "see: " + cmd.CommandPath() + " --help"
	cmd.SuggestionsMinimumDistance = suggestWithin
	if known := meant(cmd, args); known != "" {
		hint = "use: " + known
	} else if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		hint = "did you mean: " + cmd.CommandPath() + " " + near[0]
	}
	return usageError(errors.New("unknown command "+quote(args[0])+" for "+quote(cmd.CommandPath())), "%s", hint)
}

// colours says whether a stream of the Env gets escape codes.
func (a *app) colours(terminal bool) bool {
	return terminal && !a.noColor && a.env.Getenv("NO_COLOR") == "" && a.env.Getenv("TERM") != "dumb"
}

func orDefault(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}
