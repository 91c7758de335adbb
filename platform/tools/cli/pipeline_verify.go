package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// shownVerifiedKeys is how many differing keys of each result are printed as text.
const shownVerifiedKeys = 20

func (a *app) pipelineVerify() *cobra.Command {
	var (
		request weirv1.RepairPipelineRequest
		repair  bool
		o       outputFormat
	)
	cmd := &cobra.Command{
		Use: "verify NAME", Short: "Compare views and database tables with recomputed results",
		Long: `Recompute the materialized views and the tables of SQL database sinks from the input up
to a checkpoint, and list the keys that differ. The pipeline keeps running.

With --repair, missing and altered rows of sinks with a primary key are rewritten,
unless the pipeline has written their keys since the checkpoint. With --delete-extra,
rows whose keys the query does not produce are deleted too, whoever wrote them.

The exit code is 0 if all results are equal or were repaired, 8 if a difference
remains, and 9 if a result is inconclusive.`,
		Example: `  weir pipeline verify revenue
  weir pipeline verify revenue --result totals --repair
  weir pipeline verify revenue -o json`,
		Args: names("NAME"), ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if request.GetDeleteExtra() && !repair {
				return usageError(errors.New("--delete-extra requires --repair"), "add --repair")
			}
			request.Namespace, request.Name = a.namespace, args[0]
			report, err := a.requestVerification(cmd.Context(), c, &request, repair)
			if err != nil {
				return fmt.Errorf("cannot verify pipeline %q: %w", args[0], err)
			}
			if o != formatJSON {
				a.printVerification(report)
			} else if err := printJSON(a.env.Stdout, report); err != nil {
				return err
			}
			if code := verificationExitCode(report); code != ExitOK {
				return said(code)
			}
			return nil
		}),
	}
	cmd.Flags().StringArrayVar(&request.Results, "result", nil, "verify only the view or sink with this `name` (repeatable)")
	cmd.Flags().BoolVar(&repair, "repair", false, "rewrite the missing and altered rows of database tables")
	cmd.Flags().BoolVar(&request.DeleteExtra, "delete-extra", false, "with --repair, delete the rows whose keys the query does not produce")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) requestVerification(ctx context.Context, c *clients, request *weirv1.RepairPipelineRequest, repair bool) (*weirv1.Verification, error) {
	defer a.startProgress(waiting("recomputing the results of " + request.GetName())).end()
	if repair {
		r, err := c.verifier.RepairPipeline(ctx, connect.NewRequest(request))
		if err != nil {
			return nil, err
		}
		return r.Msg.GetVerification(), nil
	}
	r, err := c.verifier.VerifyPipeline(ctx, connect.NewRequest(&weirv1.VerifyPipelineRequest{Namespace: a.namespace, Name: request.GetName(), Results: request.GetResults()}))
	if err != nil {
		return nil, err
	}
	return r.Msg.GetVerification(), nil
}

func verificationExitCode(report *weirv1.Verification) int {
	code := ExitOK
	if report.GetReason() != "" {
		code = ExitInconclusive
	}
	for _, r := range report.GetResults() {
		if r.GetDifferingKeys() > r.GetRepairedKeys()+r.GetSupersededKeys() {
			return ExitDiffers
		}
		if r.GetReason() != "" {
			code = ExitInconclusive
		}
	}
	return code
}

func (a *app) printVerification(report *weirv1.Verification) {
	for _, r := range report.GetResults() {
		a.printVerifiedResult(r)
	}
	for _, name := range report.GetSkippedSinks() {
		fmt.Fprintf(a.env.Stdout, "sink %s: skipped, because it does not write to a SQL database\n", name)
	}
	summary := a.out().bold(verdictWord(report.GetVerdict()))
	if report.GetReason() != "" {
		summary += ": " + report.GetReason()
	} else if report.GetCheckpoint() > 0 {
		summary += fmt.Sprint(" at checkpoint ", report.GetCheckpoint())
	}
	fmt.Fprintln(a.env.Stdout, summary)
}

func verdictWord(v weirv1.Verification_Verdict) string { return enumWord(v.Descriptor(), v.Number()) }

func (a *app) printVerifiedResult(r *weirv1.VerifiedResult) {
	p, w := a.out(), a.env.Stdout
	fmt.Fprintf(w, "%s: %s", p.bold(r.GetName()), verdictWord(r.GetVerdict()))
	if r.GetDifferingKeys() > 0 {
		fmt.Fprintf(w, " in %s", many(r.GetDifferingKeys(), "key"))
	}
	if r.GetReason() == "" || len(r.GetDifferences()) > 0 {
		fmt.Fprintf(w, " (%s expected, %s found)", many(r.GetExpectedRows(), "row"), count(r.GetActualRows()))
	}
	if fmt.Fprintln(w); r.GetReason() != "" {
		fmt.Fprintln(w, "  reason:", r.GetReason())
	}
	rows := func(all []string) string { return orDefault(strings.Join(all, "\n              "), "no matching row") }
	shown := r.GetDifferences()[:min(len(r.GetDifferences()), shownVerifiedKeys)]
	for _, d := range shown {
		key := d.GetKey()
		if d.GetUnproven() {
			key += " (unproven)"
		}
		fmt.Fprintf(w, "  key %s\n%s\n%s\n", key, p.green("    expected  "+rows(d.GetExpectedRows())), p.red("    actual    "+rows(d.GetActualRows())))
	}
	if more := r.GetDifferingKeys() + r.GetUnprovenKeys() - uint64(len(shown)); more > 0 {
		fmt.Fprintf(w, "  and %s more; -o json and the console show up to 1,000\n", count(more))
	}
	if r.GetRepairedKeys() > 0 {
		fmt.Fprintf(w, "  repaired %s\n", many(r.GetRepairedKeys(), "key"))
	}
	if r.GetSupersededKeys() > 0 {
		fmt.Fprintf(w, "  skipped %s that the pipeline has written since the checkpoint\n", many(r.GetSupersededKeys(), "key"))
	}
	for _, note := range r.GetNotes() {
		fmt.Fprintln(w, "  note:", note)
	}
}
