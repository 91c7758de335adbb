package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	defaultShadowDuration = 30 * time.Second
	shadowPollEvery       = 250 * time.Millisecond
	shadowCancelTimeout   = 10 * time.Second
	// shownShadowKeys is how many differing keys of each output are printed as text.
	shownShadowKeys = 20
)

func (a *app) pipelineShadow() *cobra.Command {
	var (
		request  weirv1.StartShadowRunRequest
		duration time.Duration
		cancel   bool
		o        outputFormat
	)
	cmd := &cobra.Command{
		Use: "shadow NAME [FILE]", Short: "Compare a new version's output with production's",
		Long: `Fork the state of a running pipeline, run the version in FILE on the input that the
pipeline reads during --duration, and report the keys whose output differs.

The new version writes to no sink, commits no offsets and makes no external calls. It
receives production's answers to requests and lookups, and calls that have none are
reported. Modules that the file references by path are pushed, but not deployed.

Without FILE, the command shows the pipeline's latest shadow run. The exit code is 8 if
the versions differ, and 1 if the run fails or is inconclusive.`,
		Example: `  weir pipeline shadow revenue revenue-v2.sql --duration 5m
  weir pipeline shadow fraud pipeline.yaml --key card --ignore-column model_version
  weir pipeline shadow fraud pipeline.yaml --from-savepoint s3`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 && !cancel {
				return names("NAME", "FILE")(cmd, args)
			}
			return names("NAME")(cmd, args)
		},
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) (err error) {
			ctx, name := cmd.Context(), args[0]
			if request.GetFromSavepoint() != "" && !cmd.Flags().Changed("duration") {
				duration = 0
			}
			request.Namespace, request.Pipeline, request.DurationMs = a.namespace, name, duration.Milliseconds()
			var id string
			if len(args) > 1 {
				id, err = a.startShadow(ctx, c, &request, args[1])
			} else {
				id, err = a.latestShadow(ctx, c, name)
			}
			if err != nil {
				return err
			}
			if cancel {
				return a.cancelShadow(ctx, c, name, id)
			}
			run, err := a.awaitShadow(ctx, c, name, id)
			if ctx.Err() != nil && len(args) > 1 {
				return errors.Join(ctx.Err(), a.cancelShadow(context.WithoutCancel(ctx), c, name, id))
			}
			if err != nil {
				return err
			}
			return a.printShadow(run, o)
		}),
	}
	f := cmd.Flags()
	f.DurationVar(&duration, "duration", defaultShadowDuration, "how long to collect input, up to 1h (with --from-savepoint, the default is 0)")
	f.StringVar(&request.FromSavepoint, "from-savepoint", "", "fork the savepoint with this `ID`, and replay all input since then")
	f.StringSliceVar(&request.Key, "key", nil, "`columns` that identify a key (default: the output's key, or its first column)")
	f.StringSliceVar(&request.IgnoreColumns, "ignore-column", nil, "`columns` to exclude from the comparison")
	f.BoolVar(&request.Backfill, "backfill", false, "recompute the new version from the history of its sources, and compare all stored rows")
	f.BoolVar(&request.AllowDroppedState, "allow-dropped-state", false, "start with empty state where the new version cannot use the existing state")
	f.BoolVar(&cancel, "cancel", false, "cancel the pipeline's active shadow run")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) startShadow(ctx context.Context, c *clients, request *weirv1.StartShadowRunRequest, path string) (id string, err error) {
	text, err := a.readPipelineAs(ctx, path, request.GetPipeline())
	if err != nil {
		return "", fmt.Errorf("read pipeline: %w", err)
	}
	if _, _, err := a.pushNamed(ctx, c, path, text); err != nil {
		return "", err
	}
	request.File = string(text)
	p := a.startProgress(waiting("forking the state of " + request.GetPipeline()))
	r, err := c.shadows.StartShadowRun(ctx, connect.NewRequest(request))
	p.end()
	if err != nil {
		return "", a.refusedFile(path, text, fmt.Errorf("shadow %s: %w", path, err))
	}
	run := r.Msg.GetRun()
	input := "replays the input since the savepoint"
	if run.GetDurationMs() > 0 {
		input = "collects input for " + (time.Duration(run.GetDurationMs()) * time.Millisecond).String()
	}
	fmt.Fprintf(a.env.Stderr, "shadow run %s forked revision %d of %s, and %s\n", run.GetId(), run.GetRevision(), request.GetPipeline(), input)
	return run.GetId(), nil
}

func (a *app) latestShadow(ctx context.Context, c *clients, name string) (id string, err error) {
	r, err := c.shadows.ListShadowRuns(ctx, connect.NewRequest(&weirv1.ListShadowRunsRequest{Namespace: a.namespace, Pipeline: name}))
	if err != nil {
		return "", fmt.Errorf("cannot list the shadow runs of pipeline %q: %w", name, err)
	}
	if len(r.Msg.GetRuns()) == 0 {
		return "", fail(ExitNotFound, fmt.Errorf("pipeline %s has no shadow run", name), "start one with weir pipeline shadow %s FILE", name)
	}
	return r.Msg.GetRuns()[0].GetId(), nil
}

func (a *app) cancelShadow(ctx context.Context, c *clients, name, id string) error {
	ctx, cancel := context.WithTimeout(ctx, shadowCancelTimeout)
	defer cancel()
	if _, err := c.shadows.CancelShadowRun(ctx, connect.NewRequest(&weirv1.CancelShadowRunRequest{Namespace: a.namespace, Pipeline: name, Id: id})); err != nil {
		return fmt.Errorf("cannot cancel shadow run %s: %w", id, err)
	}
	a.confirm("shadow run %s has ended", id)
	return nil
}

func (a *app) awaitShadow(ctx context.Context, c *clients, name, id string) (*weirv1.ShadowRun, error) {
	defer a.startProgress(waiting("collecting input and comparing")).end()
	for {
		r, err := c.shadows.GetShadowRun(ctx, connect.NewRequest(&weirv1.GetShadowRunRequest{Namespace: a.namespace, Pipeline: name, Id: id}))
		if err != nil {
			return nil, fmt.Errorf("cannot get shadow run %s: %w", id, err)
		}
		if state := r.Msg.GetRun().GetState(); state != weirv1.ShadowRun_STATE_WAITING && state != weirv1.ShadowRun_STATE_COMPARING {
			return r.Msg.GetRun(), nil
		}
		if !backoff.Sleep(ctx, shadowPollEvery) {
			return nil, ctx.Err()
		}
	}
}

// printShadow prints a report, and returns the exit code of its result.
func (a *app) printShadow(run *weirv1.ShadowRun, o outputFormat) (err error) {
	if o == formatJSON {
		err = printJSON(a.env.Stdout, run)
	} else {
		err = a.printShadowText(run)
	}
	switch {
	case err != nil, run.GetState() == weirv1.ShadowRun_STATE_IDENTICAL:
		return err
	case run.GetState() == weirv1.ShadowRun_STATE_DIFFERENT:
		return said(ExitDiffers)
	}
	return said(ExitFailure)
}

// differenceLines returns the first differing keys of a report, with a label for each version. hint follows the number of the others.
func differenceLines(p paint, run *weirv1.ShadowRun, before, after, hint string) (lines []string) {
	for _, o := range run.GetOutputs() {
		by := ""
		if len(o.GetKey()) > 0 {
			by = ", by " + strings.Join(o.GetKey(), ", ")
		}
		lines = append(lines, fmt.Sprintf("%s%s: differences in %s of %s", p.bold(o.GetName()), by, count(o.GetDifferingKeys()), many(o.GetKeys(), "key")))
		shown := o.GetDifferences()[:min(len(o.GetDifferences()), shownShadowKeys)]
		for _, d := range shown {
			if by != "" {
				lines = append(lines, "  key "+d.GetKey())
			}
			lines = append(lines, p.red(fmt.Sprintf("    %-12s%s", before, shadowRows(d.GetProductionRows()))), p.green(fmt.Sprintf("    %-12s%s", after, shadowRows(d.GetShadowRows()))))
		}
		if more := o.GetDifferingKeys() - uint64(len(shown)); more > 0 {
			lines = append(lines, fmt.Sprintf("  and %s more%s", count(more), hint))
		}
	}
	return lines
}

func (a *app) printShadowText(run *weirv1.ShadowRun) error {
	p, w := a.out(), a.env.Stdout
	for _, line := range differenceLines(p, run, "production", "shadow", "; -o json shows up to 1,000") {
		fmt.Fprintln(w, line)
	}
	if calls := run.GetUnansweredCalls(); len(calls) > 0 {
		t := newTable("CALLS WITHOUT AN ANSWER", "NEW", "NOT RECORDED")
		for _, c := range calls {
			t.row(c.GetTarget(), count(c.GetNewCalls()), count(c.GetUnrecordedCalls()))
		}
		if err := t.print(w, p); err != nil {
			return err
		}
	}
	for _, note := range run.GetNotes() {
		fmt.Fprintln(w, "note:", note)
	}
	state := run.GetState()
	_, err := fmt.Fprintf(w, "%s: %s (%s)\n", p.bold(enumWord(state.Descriptor(), state.Number())), run.GetSummary(), many(run.GetInputRecords(), "input record"))
	return err
}

func shadowRows(rows []string) string {
	return orDefault(strings.Join(rows, "\n                "), "no such row")
}
