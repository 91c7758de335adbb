package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/wasmhost/profile"
)

// exitNobodyReads is what a shell shows for a program that wrote to a pipe without a reader.
const exitNobodyReads = 128 + int(syscall.SIGPIPE)

func (a *app) runCommand() *cobra.Command {
	var (
		inputs, outputs, modules []string
		profileFile              string
		o                        = RunOptions{Log: a.env.Stderr}
	)
	cmd := &cobra.Command{
		Use:   "run PIPELINE",
		Short: "Run a pipeline over local files in batch mode",
		Long: `Run a pipeline over files in this process, without a server, and exit at the end of
the input. At that point, the watermark advances to infinity, so all event-time timers
fire. PIPELINE is a YAML file, a SQL script or a module that declares its own
pipeline.

--input SOURCE=FILE replaces a source, and --output SINK=FILE replaces a sink. Use -
for standard input or output. Without a name, --input applies to the only source and
--output to all sinks. Sources that do not read a topic run as configured unless you
replace them. A file that replaces a topic is read as CSV or JSON according to its
extension. Compressed input is decompressed automatically.

By default, every sink prints its rows to standard output. With --write-files, the
file sinks of a SQL script write their files instead.

Dead letters are printed as warnings on standard error, unless you write them to a
file with --output dead_letters=FILE.

Stateful functions run until no messages remain. Send messages to them with --input
functions=FILE; replies go to the sink named answers. Delayed messages are counted but
not delivered.`,
		Example: `  weir run pipeline.yaml --input flights=flights.jsonl.gz --output -
  weir run pipeline.yaml --input - --output alerts=alerts.jsonl < flights.jsonl`,
		Args: names("PIPELINE"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if a.env.Local.RunBounded == nil {
				return errNotBuiltIn(cmd)
			}
			o.Pipeline = args[0]
			if err := checkFile(args[0]); err != nil {
				return fmt.Errorf("read pipeline: %w", err)
			}
			if err := a.ensureRuntimes(cmd.Context(), o.Pipeline); err != nil {
				return err
			}
			if o.Inputs, err = a.streams(inputs); err != nil {
				return err
			}
			if o.Modules, err = named("--module", modules); err != nil {
				return err
			}
			files, err := a.sinks(outputs, &o)
			if err != nil {
				return err
			}
			var sampled *profile.Profile
			if profileFile != "" {
				o.Profile = func(p *profile.Profile) { sampled = p }
			}
			var in, out atomic.Uint64
			o.Progress = func(i, n uint64) { in.Store(i); out.Store(n) }
			p := a.startProgress(func(elapsed time.Duration) string {
				return fmt.Sprintf("%s records in, %s out, %s", count(in.Load()), count(out.Load()), rate(in.Load(), elapsed))
			})
			// Who reads the output may leave early, as head does: an error then, for which files are cleared away, and not
			// the end of the process.
			left := make(chan os.Signal, 1)
			signal.Notify(left, syscall.SIGPIPE)
			err = a.env.Local.RunBounded(cmd.Context(), o)
			signal.Stop(left)
			p.end()
			if errors.Is(err, syscall.EPIPE) {
				err = said(exitNobodyReads)
			}
			for _, f := range files {
				err = errors.Join(err, f.Close())
			}
			if sampled != nil {
				err = errors.Join(err, a.saveFunctionProfile(sampled, profileFile))
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringArrayVarP(&inputs, "input", "i", nil, "input for a source, as [SOURCE=]FILE or -; can be repeated")
	f.StringArrayVar(&outputs, "output", []string{"-"}, "output for a sink, as [SINK=]FILE or -; can be repeated")
	f.StringArrayVar(&modules, "module", nil, "replace a module of the pipeline, as NAME=FILE.wasm; can be repeated")
	f.BoolVar(&o.WriteFiles, "write-files", false, "let the file sinks of a SQL script write their files")
	f.StringVar(&profileFile, "profile", "", "write a CPU profile of the functions to this file, and print their hottest lines")
	f.IntVar(&o.Parallelism, "parallelism", 0, "number of tasks per stage (0: use the pipeline file's setting)")
	return cmd
}

// rate is records a second.
func rate(n uint64, elapsed time.Duration) string {
	if elapsed <= 0 {
		return "-"
	}
	return count(uint64(float64(n)/elapsed.Seconds())) + "/s"
}

// split takes NAME=VALUE apart; without a name it is "".
func split(s string) (name, value string) {
	if n, v, ok := strings.Cut(s, "="); ok {
		return n, v
	}
	return "", s
}

// named reads NAME=VALUE flags where a name is needed.
func named(flag string, values []string) (map[string]string, error) {
	m := map[string]string{}
	for _, s := range values {
		n, v := split(s)
		if n == "" || v == "" {
			return nil, usageError(fmt.Errorf("invalid %s value %q", flag, s), "use %s NAME=FILE", flag)
		}
		m[n] = v
	}
	return m, nil
}

// streams opens nothing yet, but refuses what is not there before anything runs.
func (a *app) streams(inputs []string) (map[string]Stream, error) {
	m := map[string]Stream{}
	stdin := false
	for _, s := range inputs {
		name, path := split(s)
		if _, twice := m[name]; twice {
			return nil, usageError(fmt.Errorf("input %q is specified more than once", name), "concatenate the files first")
		}
		if path == "-" {
			if stdin {
				return nil, usageError(errors.New("only one input can read from standard input"), "specify a file for each of the other inputs")
			}
			stdin = true
		} else if _, err := os.Stat(path); err != nil {
			return nil, fmt.Errorf("read input: %w", err)
		}
		m[name] = Stream{Path: path, Open: func() (io.ReadCloser, error) { return a.open(path) }}
	}
	return m, nil
}

// sinks makes the files of the outputs; the caller closes them.
func (a *app) sinks(outputs []string, o *RunOptions) ([]*os.File, error) {
	o.Outputs = map[string]Sink{}
	var files []*os.File
	for _, s := range outputs {
		name, path := split(s)
		if _, twice := o.Outputs[name]; twice {
			return files, usageError(fmt.Errorf("output %q is specified more than once", name), "specify one file per sink")
		}
		if path == "-" {
			o.Outputs[name] = Sink{Path: path, W: a.env.Stdout}
			continue
		}
		f, err := os.Create(path)
		if err != nil {
			return files, fmt.Errorf("write output: %w", err)
		}
		files = append(files, f)
		o.Outputs[name] = Sink{Path: path, W: f}
	}
	return files, nil
}
