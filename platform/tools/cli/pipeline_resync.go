package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// tableReportDelay bounds the time that the state of a table takes to reach the status.
	tableReportDelay = 3 * time.Second
	// resyncOutage is how long a waiting resync tolerates an unavailable server.
	resyncOutage = time.Minute
)

var resyncPolling = backoff.Policy{Initial: 20 * time.Millisecond, Max: 500 * time.Millisecond}

func (a *app) pipelineResync() *cobra.Command {
	var noWait, deleteExtra bool
	cmd := &cobra.Command{
		Use: "resync NAME [TABLE]", Short: "Snapshot CDC tables again and correct the results",
		Long: `Snapshot the tables of CDC sources again, and send the difference to views and sinks,
including deletes. TABLE is a source, schema.table or an unqualified table name. The
default is all tables. A failed or stopped pipeline is started.

The command waits for the snapshots, and then compares and repairs the tables of keyed
SQL database sinks. Rows whose keys the query does not produce are deleted only with
--delete-extra. The exit code is 8 if a difference remains.`,
		Example: `  weir pipeline resync shop
  weir pipeline resync shop public.orders --delete-extra`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return names("NAME")(cmd, args)
			}
			return names("NAME", "TABLE")(cmd, args)
		},
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if noWait && deleteExtra {
				return usageError(errors.New("--delete-extra cannot be combined with --no-wait, which skips the repair of sinks"), "omit --no-wait")
			}
			request := &weirv1.ResyncPipelineRequest{Namespace: a.namespace, Name: args[0]}
			if len(args) > 1 {
				request.Table = args[1]
			}
			r, err := c.pipelines.ResyncPipeline(cmd.Context(), connect.NewRequest(request))
			if err != nil {
				return fmt.Errorf("cannot resync pipeline %q: %w", args[0], err)
			}
			fmt.Fprintf(a.env.Stdout, "requested a resync of pipeline %s\n", args[0])
			if r.Msg.GetAcceptedLoss() {
				a.caution("a destination has lost published output, so all tables are resynced", "")
			}
			if noWait {
				if len(r.Msg.GetRepairableSinks()) > 0 {
					a.caution("the tables of database sinks are not compared", "after the resync, run: weir pipeline verify "+args[0]+" --repair")
				}
				return nil
			}
			if err := a.awaitResync(cmd.Context(), c, args[0], r.Msg); err != nil {
				return err
			}
			return a.repairSinks(cmd.Context(), c, args[0], r.Msg, deleteExtra)
		}),
	}
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return when the request is stored, and do not repair sinks")
	cmd.Flags().BoolVar(&deleteExtra, "delete-extra", false, "declare that only this pipeline writes to the sinks' tables, and delete unknown rows")
	return cmd
}

func (a *app) awaitResync(ctx context.Context, c *clients, name string, request *weirv1.ResyncPipelineResponse) error {
	w := &resyncWait{request: request}
	w.text.Store("waiting for the job to restart")
	line := a.startProgress(func(elapsed time.Duration) string { return waiting(w.text.Load().(string))(elapsed) })
	defer line.end()
	for retry, answered := resyncPolling.Start(), time.Now(); retry.Wait(ctx); {
		r, err := c.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: a.namespace, Name: name}))
		if connect.CodeOf(err) == connect.CodeUnavailable && time.Since(answered) < resyncOutage {
			continue
		} else if err != nil {
			return fmt.Errorf("cannot get the progress of the resync, which continues: %w", err)
		}
		answered = time.Now()
		if done, err := w.update(r.Msg.GetStatus(), answered); err != nil {
			return err
		} else if done {
			line.end()
			fmt.Fprintf(a.env.Stdout, "resynced %s\n", many(uint64(len(w.tables)), "table"))
			for _, result := range r.Msg.GetStatus().GetPipeline().GetIncomplete() {
				if result.GetDeadLetters() > 0 { // a resync neither closes them nor prevents new ones
					a.caution(result.GetMessage(), "see: weir deadletter list "+name)
				}
			}
			return nil
		}
	}
	return ctx.Err()
}

// resyncWait follows a request through the statuses of its pipeline.
type resyncWait struct {
	request *weirv1.ResyncPipelineResponse
	text    atomic.Value // the progress line
	tables  []*weirv1.TableStatus

	copied     bool      // all snapshots had ended in the previous status
	checkpoint uint64    // contains their ends; 0 if unknown
	published  time.Time // when that checkpoint was first seen to be published
}

// update reports whether the resync is complete and its output is visible.
func (w *resyncWait) update(s *weirv1.PipelineStatus, now time.Time) (bool, error) {
	p := s.GetPipeline()
	switch {
	case p.GetState() == "failed":
		return false, fail(ExitFailure, fmt.Errorf("pipeline %s has failed: %s", p.GetName(), p.GetError()), "%s", p.GetErrorHint())
	case p.GetDesired() == "stopped":
		return false, fail(ExitFailure, fmt.Errorf("pipeline %s was stopped", p.GetName()), "to continue the resync, run: weir pipeline resume %s", p.GetName())
	case !w.snapshotsEnded(s) || p.GetState() != "running":
		w.copied, w.checkpoint, w.published = false, 0, time.Time{}
		return false, nil
	case !w.copied: // the checkpoint of a status can be older than its tables
		w.copied = true
		return false, nil
	case w.checkpoint == 0:
		w.checkpoint = s.GetLastCheckpoint().GetId()
	}
	if w.text.Store("waiting for the sinks"); s.GetPublishedCheckpoint() < w.checkpoint {
		return false, nil
	}
	if w.published.IsZero() {
		w.published = now
	}
	switch stale := inPhase(w.tables, connector.TableStale); {
	case len(w.tables) > 0 && len(stale) == 0:
		return true, nil
	case now.Sub(w.published) < tableReportDelay:
		return false, nil
	case len(stale) > 0:
		return false, fail(ExitFailure, staleTablesError(stale), "fix the cause, then run the command again")
	}
	return false, fail(ExitNotFound, errors.New("the pipeline captures no such table"), "to list its tables, run: weir pipeline status %s --tables", p.GetName())
}

func staleTablesError(stale []*weirv1.TableStatus) error {
	const maxListed = 10
	var causes []error
	for _, t := range stale[:min(len(stale), maxListed)] {
		causes = append(causes, fmt.Errorf("table %s is still stale: %s", t.GetName(), t.GetDetail()))
	}
	if len(stale) > maxListed {
		causes = append(causes, fmt.Errorf("%d tables are stale in total", len(stale)))
	}
	return errors.Join(causes...)
}

// snapshotsEnded selects the requested tables and describes their progress.
func (w *resyncWait) snapshotsEnded(s *weirv1.PipelineStatus) bool {
	w.tables = nil
	for _, target := range w.request.GetTargets() {
		if !slices.ContainsFunc(s.GetOperators(), func(o *weirv1.OperatorStatus) bool { return o.GetOperator() == target.GetSource() }) {
			w.text.Store("waiting for the job to restart")
			return false
		}
		before := len(w.tables)
		for _, t := range s.GetTables() {
			if t.GetSource() == target.GetSource() && (target.GetTable() == "" || target.GetTable() == t.GetName()) {
				w.tables = append(w.tables, t)
			}
		}
		if target.GetTable() == "" && len(w.tables) == before { // the source has not reported yet, or is an empty mirror
			w.tables = nil
			return true
		}
	}
	ended, rows := 0, uint64(0)
	for _, t := range w.tables {
		switch phase := connector.TablePhase(t.GetPhase()); {
		case t.GetResyncPending(), t.GetResyncId() < w.request.GetResyncId():
		case phase == connector.TableStreaming, phase == connector.TableStale:
			ended++
		default:
			rows += t.GetCopiedRows()
		}
	}
	w.text.Store(fmt.Sprintf("resynced %d of %s, and %s of the others", ended, many(uint64(len(w.tables)), "table"), many(rows, "row")))
	return ended == len(w.tables)
}

func (a *app) repairSinks(ctx context.Context, c *clients, name string, resync *weirv1.ResyncPipelineResponse, deleteExtra bool) error {
	if len(resync.GetRepairableSinks()) == 0 {
		return nil
	}
	request := &weirv1.RepairPipelineRequest{Namespace: a.namespace, Name: name, Results: resync.GetRepairableSinks(), DeleteExtra: deleteExtra, Unlimited: true}
	report, err := a.requestVerification(ctx, c, request, true)
	if err != nil {
		return fmt.Errorf("cannot repair the sinks of pipeline %q: %w", name, err)
	}
	for _, r := range report.GetResults() {
		a.printVerifiedResult(r)
	}
	if report.GetReason() != "" {
		return fail(ExitInconclusive, fmt.Errorf("cannot repair the sinks of pipeline %q: %s", name, report.GetReason()), "run the command again")
	}
	// Some queries can never be verified, which matters only if a destination is known to need a repair.
	if code := verificationExitCode(report); code == ExitDiffers || code != ExitOK && (resync.GetAcceptedLoss() || deleteExtra) {
		return said(code)
	}
	return nil
}
