package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) pipelineRescale() *cobra.Command {
	var (
		to       uint32
		operator string
		noWait   bool
		force    bool
		o        outputFormat
	)
	cmd := &cobra.Command{
		Use: "rescale NAME --parallelism N", Short: "Change the parallelism of a pipeline",
		Long: `Change the parallelism of a pipeline. The current tasks take a final checkpoint and
publish its output, and the state is redistributed to the new tasks by key group.
Processing pauses during the switch, but no records are lost or duplicated. The
command waits until the new revision is running, unless you pass --no-wait.

The change applies to every operator that does not set its own parallelism in the
pipeline file. With --operator, it applies to a single operator, source or sink, named
as in weir pipeline status.

The pipeline file is not modified. A later apply keeps the new parallelism unless the
file sets one. weir pipeline diff shows such a change in advance.`,
		Example: `  weir pipeline rescale flights --parallelism 8
  weir pipeline rescale flights --parallelism 2 --operator sink.alerts
  weir pipeline rescale flights --parallelism 8 --no-wait`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if to == 0 {
				return usageError(errors.New("--parallelism is required"), "usage: %s", cmd.UseLine())
			}
			r, err := c.pipelines.RescalePipeline(cmd.Context(), connect.NewRequest(&weirv1.RescalePipelineRequest{
				Namespace: a.namespace, Name: args[0], Parallelism: to, Operator: operator, Force: force,
			}))
			if err != nil {
				return fmt.Errorf("cannot rescale pipeline %q: %w", args[0], err)
			}
			now := r.Msg.GetPipeline()
			if !noWait && !r.Msg.GetUnchanged() {
				if now, err = a.rescaled(cmd.Context(), c, now); err != nil {
					return fmt.Errorf("cannot rescale pipeline %q: %w", args[0], err)
				}
				r.Msg.Pipeline = now
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			for _, k := range r.Msg.GetKept() {
				a.confirm("%s", k)
			}
			for _, w := range r.Msg.GetWarnings() {
				a.confirm("%s %s", a.errs().yellow("warning:"), w.GetMessage())
			}
			switch {
			case r.Msg.GetUnchanged():
				a.confirm("pipeline %s is unchanged: parallelism %d", args[0], now.GetParallelism())
			case noWait && now.GetDesired() == "running":
				a.confirm("pipeline %s is rescaling to parallelism %d as revision %d; for progress, run: weir pipeline status %s", args[0], now.GetParallelism(), now.GetRevision(), args[0])
			case now.GetDesired() != "running":
				a.confirm("pipeline %s will run at parallelism %d as revision %d when it is resumed", args[0], now.GetParallelism(), now.GetRevision())
			default:
				a.confirm("pipeline %s runs at parallelism %d: revision %d", args[0], now.GetParallelism(), now.GetRevision())
			}
			return nil
		}),
	}
	f := cmd.Flags()
	f.Uint32Var(&to, "parallelism", 0, "number of tasks per stage, 1 to 256")
	f.StringVar(&operator, "operator", "", "rescale only this operator, source or sink")
	f.BoolVar(&force, "force", false, forceUsage)
	f.BoolVar(&noWait, "no-wait", false, "return without waiting for the new revision to run")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// rescaled waits until the revision runs, or the pipeline is at rest.
func (a *app) rescaled(ctx context.Context, c *clients, want *weirv1.Pipeline) (*weirv1.Pipeline, error) {
	if want.GetDesired() != "running" {
		return want, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := c.pipelines.WatchPipeline(ctx, connect.NewRequest(&weirv1.WatchPipelineRequest{Namespace: a.namespace, Name: want.GetName()}))
	if err != nil {
		return nil, err
	}
	defer s.Close()
	var step atomic.Value
	step.Store("waiting")
	p := a.startProgress(func(elapsed time.Duration) string {
		return waiting(fmt.Sprintf("rescaling %s to %d: %s", want.GetName(), want.GetParallelism(), step.Load()))(elapsed)
	})
	defer p.end()
	for s.Receive() {
		status := s.Msg().GetStatus()
		now := status.GetPipeline()
		switch {
		case now.GetRevision() > want.GetRevision():
			return nil, fail(ExitConflict, fmt.Errorf("superseded by revision %d", now.GetRevision()), "see: weir pipeline status %s", want.GetName())
		case now.GetState() == "failed":
			return nil, fail(ExitFailure, fmt.Errorf("the job failed: %s", now.GetError()), "%s", now.GetErrorHint())
		case now.GetRunningRevision() == want.GetRevision() && (now.GetState() == "running" || settled(now.GetState())), settled(now.GetState()) && now.GetDesired() != "running":
			return now, nil
		}
		step.Store(rescaleStep(status, want.GetRevision()))
	}
	if err := s.Err(); err != nil {
		return nil, err
	}
	return nil, fail(ExitFailure, errors.New("the server closed the connection before rescaling finished"), "for progress, run: weir pipeline status %s", want.GetName())
}

// rescaleStep says how far a rescale has come.
func rescaleStep(s *weirv1.PipelineStatus, revision uint64) string {
	switch p := s.GetPipeline(); {
	case len(s.GetWarnings()) > 0 && p.GetState() != "running": // such as a lack of slots
		return strings.Join(s.GetWarnings(), "; ")
	case p.GetRunningRevision() == revision:
		return "restoring state"
	case p.GetState() == "stopping" && s.GetLastCheckpoint() != nil && !s.GetLastCheckpoint().GetPublished():
		return "publishing"
	case p.GetState() == "stopping":
		return "final checkpoint"
	default:
		return p.GetState()
	}
}
