package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/duration"
)

func (a *app) pipelineRestore() *cobra.Command {
	var (
		request weirv1.RestorePipelineRequest
		at      string
		dryRun  bool
		yes     bool
		o       outputFormat
	)
	cmd := &cobra.Command{
		Use: "restore NAME --at TIME", Short: "Restore a pipeline's state to an earlier time",
		Long: `Restart a pipeline from its newest savepoint at or before a time. The pipeline keeps
its current revision, and processes all records after the savepoint again.

The command first shows whether each source still contains those records, and the
effect on each sink:

  duplicates    output after the savepoint is written a second time
  overwritten   rows are replaced by key
  unaffected    nothing changes

The command then stops the pipeline, takes a savepoint of its current state, and
restarts it. If you interrupt the command, the pipeline may remain stopped.

To create savepoints automatically, set checkpoint.savepoint_interval in the pipeline
file, or start the server with --savepoint-interval.`,
		Example: `  weir pipeline restore flights --at '1h ago' --dry-run
  weir pipeline restore flights --at 2026-03-01T09:00:00Z --allow-duplicates`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			when, err := parsePastTime(at, time.Now())
			if err != nil {
				return usageError(err, "use a time such as 2026-03-01T09:00:00Z, or an age such as '90m ago'")
			}
			request.Namespace, request.Pipeline, request.At, request.DryRun = a.namespace, args[0], timestamppb.New(when), true
			r, err := c.savepoints.RestorePipeline(cmd.Context(), connect.NewRequest(&request))
			if err != nil {
				return fmt.Errorf("cannot restore pipeline %q: %w", args[0], err)
			}
			if err := a.printRestore(r.Msg, o); err != nil || dryRun {
				return err
			}
			if err := checkRestore(&request, r.Msg); err != nil {
				return err
			}
			saved := r.Msg.GetSavepoint()
			if err := a.sure(cmd.Context(), fmt.Sprintf("Discard all state changes of pipeline %s since savepoint %s?", args[0], saved.GetId()), yes); err != nil {
				return err
			}
			request.At, request.DryRun = saved.GetCreated(), false
			if err := a.restore(cmd.Context(), c, &request); err != nil {
				return fmt.Errorf("cannot restore pipeline %q (the pipeline may have been left stopped): %w", args[0], err)
			}
			a.confirm("pipeline %s is starting from savepoint %s", args[0], saved.GetId())
			return nil
		}),
	}
	f := cmd.Flags()
	f.StringVar(&at, "at", "", "`time` to restore to: RFC 3339, 'YYYY-MM-DD HH:MM[:SS]' in the local time zone, or an age such as '1h ago'")
	f.BoolVar(&dryRun, "dry-run", false, "show the effects without changing anything")
	f.BoolVar(&request.AllowDuplicates, "allow-duplicates", false, "allow sinks to receive output a second time")
	f.BoolVar(&request.AllowDataLoss, "allow-data-loss", false, "restore even if a source no longer has all records, or the current state cannot be saved")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// restore stops a pipeline and restores it.
func (a *app) restore(ctx context.Context, c *clients, request *weirv1.RestorePipelineRequest) error {
	name := request.GetPipeline()
	p := a.startProgress(waiting("stopping " + name))
	_, err := a.stop(ctx, c, name)
	p.end()
	if err != nil {
		return err
	}
	p = a.startProgress(waiting("saving the state of " + name))
	r, err := c.savepoints.RestorePipeline(ctx, connect.NewRequest(request))
	p.end()
	if err != nil {
		return err
	}
	if previous := r.Msg.GetPrevious(); previous != nil {
		a.confirm("savepoint %s contains the state before the restore; delete it when you no longer need it", previous.GetId())
	}
	a.warn(r.Msg.GetWarnings())
	return nil
}

// checkRestore rejects what the server would reject, before the pipeline is stopped.
func checkRestore(r *weirv1.RestorePipelineRequest, effects *weirv1.RestorePipelineResponse) error {
	for _, s := range effects.GetSources() {
		if s.GetAvailability() == weirv1.RestoredSource_AVAILABILITY_LOST && !r.GetAllowDataLoss() {
			return usageError(fmt.Errorf("source %s no longer retains all of the records written since the savepoint", s.GetOperator()), "choose a later time, or add --allow-data-loss")
		}
	}
	for _, s := range effects.GetSinks() {
		if s.GetEffect() == weirv1.RestoredSink_EFFECT_DUPLICATES && !r.GetAllowDuplicates() {
			return usageError(fmt.Errorf("sink %s would receive duplicate output", s.GetOperator()), "add --allow-duplicates if the sink's consumers can tolerate duplicates")
		}
	}
	return nil
}

func (a *app) printRestore(r *weirv1.RestorePipelineResponse, o outputFormat) error {
	if o == formatJSON {
		return printJSON(a.env.Stdout, r)
	}
	s := r.GetSavepoint()
	fmt.Fprintf(a.env.Stdout, "savepoint %s of %s (revision %d)\n\n", s.GetId(), moment(s.GetCreated()), s.GetRevision())
	t := newTable("OPERATOR", "CONNECTED TO", "EFFECT", "DETAIL")
	for _, s := range r.GetSources() {
		e := s.GetAvailability()
		t.row(s.GetOperator(), s.GetEndpoint(), "data "+enumWord(e.Descriptor(), e.Number()), s.GetDetail())
	}
	for _, s := range r.GetSinks() {
		e := s.GetEffect()
		t.row(s.GetOperator(), s.GetEndpoint(), enumWord(e.Descriptor(), e.Number()), s.GetDetail())
	}
	return t.print(a.env.Stdout, a.out())
}

// parsePastTime parses a time, or an age relative to now. A time without a fraction includes its whole second, because
// lists show the times of savepoints without one.
func parsePastTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, errors.New("--at is required")
	}
	if text == "now" {
		return now, nil
	}
	age := strings.TrimPrefix(strings.TrimSpace(strings.TrimSuffix(text, "ago")), "-")
	if d, ok := duration.ParseSQL(age); ok && (d == 0 || strings.Trim(age, "0123456789") != "") { // an age requires a unit
		return now.Add(-d), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04:05", time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			if t.Nanosecond() == 0 {
				t = t.Add(time.Second - time.Microsecond)
			}
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("invalid time %q", text)
}
