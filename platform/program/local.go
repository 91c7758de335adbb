package program

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/tools/cli"
	"github.com/weirstream/weir/platform/tools/cli/dev"
	"github.com/weirstream/weir/platform/tools/demo"
	"github.com/weirstream/weir/platform/tools/local"
	"github.com/weirstream/weir/platform/tools/nexmark"
	"github.com/weirstream/weir/platform/tools/runtimes"
)

// Local returns the commands that run in this process instead of calling a server.
func (p Program) Local() cli.Local {
	return cli.Local{
		RunServer:  p.runServer,
		RunWorker:  p.runWorker,
		RunDev:     func(ctx context.Context, o cli.DevOptions) error { return dev.Run(ctx, o, p.runServer) },
		RunBounded: func(ctx context.Context, o cli.RunOptions) error { return refusals(p.runBounded(ctx, o)) },
		Replay: func(ctx context.Context, file, module string, tell func(cli.Replayed)) error {
			return refusals(local.Replay(ctx, file, module, func(r local.Replayed) { tell(cli.Replayed(r)) }))
		},
		RunTest: func(ctx context.Context, o cli.TestOptions) error { return refusals(runTest(ctx, o)) },
		OpenProject: func(ctx context.Context, o cli.ProjectTestOptions) (cli.ProjectTester, error) {
			p, err := local.OpenApplication(ctx, o.Dir, o.Files, o.Topics, o.Describe, logger(o.Log))
			return p, refusals(err)
		},
		Declared:   local.Declared,
		Manifest:   moduleManifest,
		Remains:    server.Remains,
		Recover:    server.Recover,
		Repair:     repairStreams,
		RunDemo:    func(ctx context.Context, o cli.DemoOptions) error { return demo.Run(ctx, demo.Options(o)) },
		Demos:      demo.Names(),
		Connectors: connectors.Table(),
		RunNexmark: runNexmark,
		Nexmark:    nexmark.Names(),

		InstallRuntime: runtimes.Install,
	}
}

// refusals converts the planner's problems with a file to the error that the command prints.
func refusals(err error) error {
	var refused *local.ProblemsError
	if !errors.As(err, &refused) {
		return err
	}
	out := &cli.FileError{File: refused.File}
	for _, p := range refused.Problems {
		out.Problems = append(out.Problems, &weirv1.Problem{Message: p.Message, Hint: p.Hint, Line: uint32(p.Pos.Line), Column: uint32(p.Pos.Column)})
	}
	return out
}

// deadLetters is the output name for dead letters. If that output is not specified, they are logged.
const deadLetters = cli.DeadLettersSink

func (p Program) runBounded(ctx context.Context, o cli.RunOptions) error {
	inputs := map[string]local.Input{}
	for source, s := range o.Inputs {
		inputs[source] = s.Open
	}
	log := logger(o.Log)
	var line []byte
	return local.Run(ctx, local.Options{
		Pipeline: o.Pipeline, Inputs: inputs, Modules: o.Modules, Parallelism: o.Parallelism, Log: log, Progress: o.Progress, StateBackend: p.StateBackend,
		WriteFiles: o.WriteFiles, Profile: o.Profile,
		Write: func(sink string, text []byte) error {
			to, ok := o.Outputs[orDeadLetters(sink)]
			switch {
			case !ok && sink == "":
				return tellLetter(log, text)
			case !ok:
				if to, ok = o.Outputs[""]; !ok {
					return nil // no output was requested for this sink
				}
			}
			line = append(append(line[:0], text...), '\n')
			if _, err := to.W.Write(line); err != nil {
				return fmt.Errorf("cannot write the output of sink %s to %s: %w", sink, to.Path, err)
			}
			return nil
		},
	})
}

// tellLetter logs the main fields of a dead letter, with the record as text instead of base64.
func tellLetter(log *slog.Logger, text []byte) error {
	var l struct {
		Operator, Reason string
		Sequence         uint64
		Key, Value       []byte
	}
	if err := json.Unmarshal(text, &l); err != nil {
		return fmt.Errorf("cannot read a dead letter: %w", err)
	}
	log.Warn("dead letter", "reason", l.Reason, "operator", l.Operator, "sequence", l.Sequence, "key", string(l.Key), "value", string(l.Value))
	return nil
}

func runNexmark(ctx context.Context, o cli.NexmarkOptions) error {
	return nexmark.Run(ctx, nexmark.Options{
		Queries: o.Queries, Events: o.Events, State: o.State, Parallelism: o.Parallelism, Profile: o.Profile,
		Tell: func(r nexmark.Result) { o.Tell(cli.NexmarkResult(r)) },
	})
}

func runTest(ctx context.Context, o cli.TestOptions) error {
	steps := make([]local.Step, len(o.Steps))
	for i, s := range o.Steps {
		steps[i] = local.Step{Source: s.Source, Record: s.Record, Header: s.Header, Watermark: s.Watermark, Clock: s.Clock, End: s.End, Response: s.Response, Place: fmt.Sprintf("%s:%d", s.File, s.LineNumber)}
	}
	return local.Test(ctx, local.TestOptions{
		Pipeline: o.Pipeline, Steps: steps, Log: logger(o.Log),
		Emit: func(r local.Row) {
			o.Emit(cli.TestRow{Sink: orDeadLetters(r.Sink), Operator: r.Operator, Output: r.Output, Main: r.Main, Retracts: r.Retracts, Line: r.Line})
		},
	})
}

func orDeadLetters(sink string) string {
	if sink == "" {
		return deadLetters
	}
	return sink
}

// logger returns a logger that prints only warnings and errors.
func logger(w io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

func moduleManifest(ctx context.Context, path string) ([]byte, error) {
	m, err := local.Inspect(ctx, path)
	if err != nil {
		return nil, err
	}
	return m.Manifest.Marshal()
}

func repairStreams(dataDir string, dryRun bool) (streams []cli.RepairedStream, _ error) {
	repaired, err := server.RepairStreams(dataDir, dryRun)
	for _, r := range repaired {
		stream := cli.RepairedStream{Name: r.Stream, Cause: r.Cause}
		for _, missing := range r.Missing {
			stream.Missing = append(stream.Missing, missing.String())
		}
		streams = append(streams, stream)
	}
	return streams, err
}
