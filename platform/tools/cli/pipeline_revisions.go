package cli

import (
	"fmt"
	"strconv"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) pipelineRevisions() *cobra.Command {
	var (
		o    outputFormat
		file uint64
	)
	cmd := &cobra.Command{
		Use: "revisions NAME", Short: "Show the revision history of a pipeline",
		Long: `Show the recent revisions of a pipeline, newest first, with the time of each revision,
the token that applied it and the changes that it made. A revision that was rolled
back automatically is shown with the reason. Use --file to print the file of a
revision.`,
		Example: `  weir pipeline revisions flights
  weir pipeline revisions flights --file 3
  weir pipeline revisions flights -o json | jq '.[0].changes'`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r, err := c.pipelines.ListRevisions(cmd.Context(), connect.NewRequest(&weirv1.ListRevisionsRequest{Namespace: a.namespace, Name: args[0], Revision: file}))
			if err != nil {
				return fmt.Errorf("cannot list the revisions of pipeline %q: %w", args[0], err)
			}
			switch {
			case o == formatJSON:
				return printJSONList(a.env.Stdout, r.Msg.GetRevisions())
			case file != 0:
				_, err := fmt.Fprint(a.env.Stdout, r.Msg.GetRevisions()[0].GetFile())
				return err
			}
			return a.revisionTable(r.Msg.GetRevisions()).print(a.env.Stdout, a.out())
		}),
	}
	cmd.Flags().Uint64Var(&file, "file", 0, "print the pipeline file of this revision")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// revisionTable returns a table with one row per change of a revision.
func (a *app) revisionTable(list []*weirv1.PipelineRevision) *table {
	p, t := a.out(), newTable(">REVISION", "APPLIED", "BY", "CHANGES")
	for _, r := range list {
		var lines []string
		if r.GetFailed() != "" {
			lines = append(lines, p.red("rolled back "+moment(r.GetFailedAt())+": ")+firstLine(r.GetFailed()))
		}
		if r.GetRollbackTo() != 0 {
			lines = append(lines, fmt.Sprintf("rollback to revision %d", r.GetRollbackTo()))
		}
		if r.GetCanary() != 0 {
			lines = append(lines, "for "+shareOf(r.GetCanary())+" of the keys")
		}
		for _, line := range r.GetChanges() {
			lines = append(lines, p.difference(line))
		}
		if len(lines) == 0 {
			lines = []string{"-"}
		}
		t.row(strconv.FormatUint(r.GetRevision(), 10), moment(r.GetApplied()), dash(r.GetBy()), lines[0])
		for _, line := range lines[1:] {
			t.row("", "", "", line)
		}
	}
	return t
}

func (a *app) pipelineRollback() *cobra.Command {
	var (
		o                outputFormat
		allow, cascade   bool
		noWait, backfill bool
	)
	cmd := &cobra.Command{
		Use: "rollback NAME [REVISION]", Short: "Roll a pipeline back to an earlier revision",
		Long: `Roll a pipeline back to an earlier revision, by default the previous one. The rollback
uses the file and the module versions of that revision, even if newer modules have
been pushed. To list the revisions, run weir pipeline revisions.

A rollback creates a new revision that continues from the current state; it does not
restore old state. If a view or keyed sink would not equal the earlier query, a backfill
recomputes it. A rollback that would drop state is rejected unless you pass
--allow-dropped-state.`,
		Example: `  weir pipeline rollback flights
  weir pipeline rollback flights 3`,
		Args: func(cmd *cobra.Command, args []string) error {
			return names([]string{"NAME", "REVISION"}[:min(max(len(args), 1), 2)]...)(cmd, args)
		},
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			to := uint64(0)
			if len(args) > 1 {
				n, err := strconv.ParseUint(args[1], 10, 64)
				if err != nil || n == 0 {
					return usageError(fmt.Errorf("invalid revision %q", args[1]), "to list the revisions, run: weir pipeline revisions %s", args[0])
				}
				to = n
			}
			r, err := c.pipelines.RollbackPipeline(cmd.Context(), connect.NewRequest(&weirv1.RollbackPipelineRequest{
				Namespace: a.namespace, Name: args[0], Revision: to, AllowDroppedState: allow, Cascade: cascade, Backfill: backfill,
			}))
			if err != nil {
				return fmt.Errorf("cannot roll back pipeline %q: %w", args[0], err)
			}
			now := r.Msg.GetPipeline()
			if !noWait && now.GetReplaces() != "" {
				defer a.awaitBackfill(cmd.Context(), c, now)
			} else if !noWait {
				defer a.awaitTakeover(cmd.Context(), c, now)
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			for _, w := range r.Msg.GetWarnings() {
				a.confirm("%s %s", a.errs().yellow("warning:"), w.GetMessage())
			}
			if now.GetReplaces() != "" {
				a.confirm("pipeline %s is backfilling %s with revision %d, and will replace %s when it has caught up",
					now.GetName(), strings.Join(r.Msg.GetDiff().GetStartsEmpty(), ", "), r.Msg.GetRevision(), args[0])
				return nil
			}
			if r.Msg.GetUnchanged() {
				same := ""
				if r.Msg.GetRevision() != now.GetRevision() {
					same = fmt.Sprintf(" is identical to revision %d", r.Msg.GetRevision())
				}
				a.confirm("pipeline %s is unchanged: revision %d%s", args[0], now.GetRevision(), same)
				return nil
			}
			if !a.quiet {
				if err := a.printDiff(r.Msg.GetDiff()); err != nil {
					return err
				}
			}
			a.confirm("rolled back pipeline %s to revision %d as revision %d, %s", args[0], r.Msg.GetRevision(), now.GetRevision(), strings.ToLower(now.GetDesired()))
			return nil
		}),
	}
	noWaitFlag(cmd, &noWait)
	cmd.Flags().BoolVar(&cascade, "cascade", false, "roll back even if a reader of its views cannot follow")
	cmd.Flags().BoolVar(&backfill, "backfill", false, "recompute all results, and rebuild output topics")
	cmd.Flags().BoolVar(&allow, "allow-dropped-state", false, "roll back even if state is dropped")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}
