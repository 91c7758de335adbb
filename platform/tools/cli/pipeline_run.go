package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) pipelineStop() *cobra.Command {
	force := false
	cmd := &cobra.Command{
		Use: "stop NAME", Short: "Stop a pipeline after a final checkpoint",
		Long: `Stop a pipeline gracefully. The pipeline takes a final checkpoint, publishes its
output and releases its slots; the command waits until this is done. Use weir pipeline
resume to continue from that checkpoint.

If the final checkpoint fails, the pipeline stops at its previous checkpoint and the
command prints a warning.

With --force, the pipeline does not wait for a final checkpoint. It discards the work
since its last committed checkpoint, and repeats that work when it is resumed. The
output of that checkpoint is still published.`,
		Example:           "  weir pipeline stop flights\n  weir pipeline stop flights --force",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			p := a.startProgress(waiting("stopping " + args[0] + ": final checkpoint, publishing"))
			stopped, err := a.stopWith(cmd.Context(), c, args[0], force)
			p.end()
			if err != nil {
				return fmt.Errorf("cannot stop pipeline %q: %w", args[0], err)
			}
			state := stopped.GetPipeline().GetState()
			if state == "failed" {
				a.confirm("pipeline %s has failed and is not running; for the cause, run: weir pipeline status %s", args[0], args[0])
				return nil
			}
			a.confirm("pipeline %s is %s", args[0], state)
			if problem := stopped.GetCheckpointProblem(); problem != "" {
				a.warn([]string{problem})
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&force, "force", false, forceUsage)
	return cmd
}

const forceUsage = "do not wait for a final checkpoint; fall back to the last committed one"

// stop stops a pipeline and waits until its last output is published and its
// tasks are gone.
func (a *app) stop(ctx context.Context, c *clients, name string) (*weirv1.PipelineStatus, error) {
	return a.stopWith(ctx, c, name, false)
}

func (a *app) stopWith(ctx context.Context, c *clients, name string, force bool) (*weirv1.PipelineStatus, error) {
	r, err := c.pipelines.StopPipeline(ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Namespace: a.namespace, Name: name, Force: force}))
	if err != nil {
		return nil, err
	}
	if p := r.Msg.GetPipeline(); settled(p.GetState()) {
		return &weirv1.PipelineStatus{Pipeline: p}, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := c.pipelines.WatchPipeline(ctx, connect.NewRequest(&weirv1.WatchPipelineRequest{Namespace: a.namespace, Name: name}))
	if err != nil {
		return nil, err
	}
	defer s.Close()
	isBackfill := r.Msg.GetPipeline().GetReplaces() != ""
	for s.Receive() {
		if status := s.Msg().GetStatus(); settled(status.GetPipeline().GetState()) && (status.GetPipeline().GetName() == name || isBackfill) {
			return status, nil
		}
	}
	if connect.CodeOf(s.Err()) == connect.CodeNotFound && !isBackfill { // a backfill may have taken over the name
		return a.stopWith(ctx, c, name, force)
	}
	return nil, s.Err()
}

// settled says whether a job in that state holds nothing and goes nowhere by itself.
func settled(state string) bool {
	return state == "created" || state == "stopped" || state == "failed" || state == "finished"
}

func (a *app) pipelineResume() *cobra.Command {
	var (
		from   uint64
		allow  bool
		accept bool
		doubt  decision
	)
	cmd := &cobra.Command{
		Use: "resume NAME", Short: "Resume a stopped or failed pipeline",
		Long: `Resume a stopped or failed pipeline from its latest checkpoint. The command waits up
to 15 seconds for the job to start.

To resume from an older checkpoint (see weir checkpoint list), use --from-checkpoint.
Output that was published after that checkpoint is published again, so
--allow-duplicates is required, and the job must have stopped completely. A pipeline
requires the flag too if it would repeat output after the restore of a backup or a
data directory, or after a controller recovery.

If Weir cannot determine whether the output of the latest checkpoint was published,
for example because the topic was purged or recreated, that output is in doubt and the
job fails. Choose how to resolve the in-doubt output:

  --assume-published   skip the output; it is lost if it was never published
  --publish-again      publish the output; it is duplicated if it was published

The choice affects only the in-doubt output of that one checkpoint.

If a sink's destination has lost output that was already published, for example in a
failover, the job fails with data_lost. To continue without that output, use
--accept-data-loss. It applies to all sinks of the pipeline, but not to later losses.`,
		Example: `  weir pipeline resume flights
  weir pipeline resume flights --from-checkpoint 41 --allow-duplicates
  weir pipeline resume flights --assume-published`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if from != 0 && !allow && !a.isLastCheckpoint(cmd.Context(), c, args[0], from) {
				return usageError(errors.New("--from-checkpoint republishes all output produced after that checkpoint"), "add --allow-duplicates if consumers can tolerate duplicates")
			}
			r, err := c.pipelines.ResumePipeline(cmd.Context(), connect.NewRequest(&weirv1.ResumePipelineRequest{
				Namespace: a.namespace, Name: args[0], FromCheckpoint: from, AllowDuplicates: allow, Doubt: doubt.message(), AcceptDataLoss: accept,
			}))
			if err != nil {
				return fmt.Errorf("cannot resume pipeline %q: %w", args[0], err)
			}
			p := a.startProgress(waiting("resuming " + args[0]))
			now, why, err := a.started(cmd.Context(), c, r.Msg.GetPipeline())
			p.end()
			if err != nil {
				return fmt.Errorf("cannot resume pipeline %q: %w", args[0], err)
			}
			if resting(now.GetState()) && now.GetAttempt() == r.Msg.GetPipeline().GetAttempt() {
				a.confirm("pipeline %s is still %s and will start as soon as possible%s", args[0], now.GetState(), why)
				return nil
			}
			if now.GetState() == "failed" { // no error: whether it has failed by now is a matter of moments
				a.confirm("pipeline %s has failed: %s\nhint:  %s", args[0], orDefault(now.GetError(), "see the pipeline status for the cause"), orDefault(now.GetErrorHint(), "weir pipeline status "+args[0]))
				return nil
			}
			a.confirm("pipeline %s is %s", args[0], now.GetState())
			return nil
		}),
	}
	cmd.Flags().Uint64Var(&from, "from-checkpoint", 0, "ID of the checkpoint to resume from (default: the latest)")
	cmd.Flags().BoolVar(&allow, "allow-duplicates", false, "allow output that was published after the restored state to be duplicated")
	cmd.Flags().BoolVar(&doubt.assume, "assume-published", false, "treat in-doubt output as published, at the risk of losing it")
	cmd.Flags().BoolVar(&doubt.again, "publish-again", false, "republish in-doubt output, at the risk of duplicating it")
	cmd.Flags().BoolVar(&accept, "accept-data-loss", false, "continue although a sink's destination has lost published output")
	cmd.MarkFlagsMutuallyExclusive("assume-published", "publish-again", "from-checkpoint")
	return cmd
}

// isLastCheckpoint reports whether a checkpoint is known to be the latest one of a pipeline.
func (a *app) isLastCheckpoint(ctx context.Context, c *clients, name string, id uint64) bool {
	r, err := c.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: a.namespace, Name: name}))
	return err == nil && r.Msg.GetStatus().GetLastCheckpoint().GetId() == id
}

// decision is what the user says about output in doubt.
type decision struct{ assume, again bool }

func (d decision) message() weirv1.ResumePipelineRequest_Doubt {
	switch {
	case d.assume:
		return weirv1.ResumePipelineRequest_DOUBT_ASSUME_PUBLISHED
	case d.again:
		return weirv1.ResumePipelineRequest_DOUBT_PUBLISH_AGAIN
	}
	return weirv1.ResumePipelineRequest_DOUBT_UNSPECIFIED
}

// resumeWait bounds how long resume waits for a start: without free slots there is none.
const resumeWait = 15 * time.Second

// started waits until a job has left the state in which it was resumed, and says
// how it stands then, and what warnings there are if it has not.
func (a *app) started(ctx context.Context, c *clients, was *weirv1.Pipeline) (now *weirv1.Pipeline, why string, err error) {
	if !resting(was.GetState()) {
		return was, "", nil
	}
	within, cancel := context.WithTimeout(ctx, resumeWait)
	defer cancel()
	s, err := c.pipelines.WatchPipeline(within, connect.NewRequest(&weirv1.WatchPipelineRequest{Namespace: a.namespace, Name: was.GetName()}))
	if err != nil {
		return nil, "", err
	}
	defer s.Close()
	now = was
	for s.Receive() {
		now, why = s.Msg().GetStatus().GetPipeline(), ""
		if !resting(now.GetState()) || now.GetAttempt() > was.GetAttempt() {
			return now, "", nil
		}
		for _, w := range s.Msg().GetStatus().GetWarnings() {
			why += "; " + w
		}
	}
	if within.Err() != nil && ctx.Err() == nil {
		return now, why, nil
	}
	return nil, "", s.Err()
}

// resting says whether a job in that state has yet to be started anew.
func resting(state string) bool {
	return settled(state) || state == "stopping" || state == "draining"
}

func (a *app) pipelineDelete() *cobra.Command {
	yes, force, acceptLoss := false, false, false
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a pipeline with its state and checkpoints",
		Long: "Delete a pipeline with its state and checkpoints. A running pipeline is stopped first.\n" +
			"Its topics and savepoints are not deleted. In a terminal, the command asks for\nconfirmation unless you pass --yes.\n\n" +
			"The command fails if the pipeline has pending rows, unfinished workflows or undelivered\nfunction messages, or if another pipeline reads its incomplete output, unless you pass\n--accept-data-loss.",
		Example:           "  weir pipeline delete flights\n  weir pipeline delete flights --yes",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if err := a.sure(cmd.Context(), "delete pipeline "+args[0]+" with its state and checkpoints?", yes); err != nil {
				return err
			}
			if err := a.succeeded(cmd.Context(), c, args[0]); err != nil {
				return err
			}
			p := a.startProgress(waiting("deleting " + args[0]))
			request := func(validateOnly bool) (*connect.Response[weirv1.DeletePipelineResponse], error) {
				return c.pipelines.DeletePipeline(cmd.Context(), connect.NewRequest(&weirv1.DeletePipelineRequest{
					Namespace: a.namespace, Name: args[0], AcceptDataLoss: acceptLoss, ValidateOnly: validateOnly,
				}))
			}
			deleted, err := request(true) // a stopped pipeline could not finish its work
			if err == nil {
				_, err = a.stopWith(cmd.Context(), c, args[0], force)
			}
			if err == nil {
				deleted, err = request(false)
			}
			p.end()
			if err != nil {
				return fmt.Errorf("cannot delete pipeline %q: %w", args[0], err)
			}
			a.warn(deleted.Msg.GetWarnings())
			a.confirm("deleted pipeline %s", args[0])
			return nil
		}),
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "skip the confirmation prompt")
	cmd.Flags().BoolVar(&force, "force", false, forceUsage)
	cmd.Flags().BoolVar(&acceptLoss, "accept-data-loss", false, "discard pending rows, unfinished workflows and unread function messages")
	return cmd
}

func (a *app) pipelineLogs() *cobra.Command {
	var (
		follow bool
		tail   uint32
		o      outputFormat
	)
	cmd := &cobra.Command{
		Use: "logs NAME", Short: "Show the logs of a pipeline",
		Long: "Show the log messages of a pipeline's functions and tasks. The server keeps the last\n" +
			"2,000 lines in memory, so they are lost when it restarts.",
		Example:           "  weir pipeline logs flights --tail 50\n  weir pipeline logs flights -f\n  weir pipeline logs flights -o json | jq 'select(.level == \"error\")'",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			s, err := c.pipelines.Logs(cmd.Context(), connect.NewRequest(&weirv1.LogsRequest{Namespace: a.namespace, Name: args[0], Follow: follow, Tail: tail}))
			if err != nil {
				return fmt.Errorf("cannot read the logs of pipeline %q: %w", args[0], err)
			}
			defer s.Close()
			for s.Receive() {
				for _, l := range s.Msg().GetLines() {
					if err := a.printLog(l, o); err != nil {
						return err
					}
				}
			}
			if err := s.Err(); err != nil {
				err = fmt.Errorf("cannot read the logs of pipeline %q: %w", args[0], err)
				if !follow {
					return err
				}
				return asked(cmd.Context(), err)
			}
			return nil
		}),
	}
	f := cmd.Flags()
	f.BoolVarP(&follow, "follow", "f", false, "keep printing new lines until Ctrl-C")
	f.Uint32Var(&tail, "tail", 0, "number of recent lines to show (0: all retained lines)")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) printLog(l *weirv1.LogLine, o outputFormat) error {
	if o == formatJSON {
		return printJSONLine(a.env.Stdout, l)
	}
	p := a.out()
	level := fmt.Sprintf("%-5s", l.GetLevel())
	switch l.GetLevel() {
	case "error":
		level = p.red(level)
	case "warn":
		level = p.yellow(level)
	case "debug":
		level = p.dim(level)
	}
	task := ""
	if l.GetOperator() != "" { // else it is about the whole pipeline
		task = p.dim(fmt.Sprintf("%s/%d", l.GetOperator(), l.GetTask())) + " "
	}
	_, err := fmt.Fprintf(a.env.Stdout, "%s %s %s%s\n", p.dim(l.GetTime().AsTime().UTC().Format("2006-01-02T15:04:05.000Z")), level, task, l.GetText())
	return err
}
