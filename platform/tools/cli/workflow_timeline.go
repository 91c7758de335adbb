package cli

import (
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/functions"
)

func (a *app) workflowDescribe() *cobra.Command {
	var o outputFormat
	var steps uint32
	cmd := &cobra.Command{
		Use: "describe ADDRESS", Aliases: []string{"timeline"}, Short: "Show a workflow and the timeline of its steps",
		Long:              "Show the state of a workflow as of the latest checkpoint, and its last steps with their\ninputs, results, attempts and errors. The table weir_workflow_steps has all steps.",
		Example:           "  weir function workflow describe shop/order/o-17",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			address, err := workflowAddress(args[0])
			if err != nil {
				return err
			}
			got, err := c.functions.GetWorkflow(cmd.Context(), connect.NewRequest(&weirv1.GetWorkflowRequest{Namespace: a.namespace, Type: address.Type, Id: address.ID, Steps: steps}))
			if err != nil {
				return fmt.Errorf("get workflow %s: %w", address, err)
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, got.Msg)
			}
			if err := a.printWorkflow(got.Msg.GetWorkflow()); err != nil || got.Msg.GetOther() == nil {
				return err
			}
			if _, err := fmt.Fprintln(a.env.Stdout, "\nA message has started another handler at this address:"); err != nil {
				return err
			}
			return a.printWorkflow(got.Msg.GetOther())
		}),
	}
	cmd.Flags().Uint32Var(&steps, "steps", 50, "number of last steps to show, at most 250")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func workflowValue(v *weirv1.WorkflowValue) string {
	return functions.ValueText(v.GetValue(), int(v.GetSize()))
}

func (a *app) printWorkflow(w *weirv1.Workflow) error {
	state := w.GetState()
	if w.GetCanceling() {
		state += ", after a cancellation"
	}
	facts := newTable("WORKFLOW", "")
	for _, f := range [][2]string{
		{"state", state}, {"awaiting", w.GetAwaiting()}, {"error", w.GetError()},
		{"created", moment(w.GetCreated())}, {"finished", moment(w.GetFinished())}, {"next start", moment(w.GetNextStart())},
		{"cron", w.GetCron()}, {"time zone", w.GetTimeZone()}, {"module", fmt.Sprintf("%.12s", w.GetModuleDigest())},
		{"input", cut(workflowValue(w.GetInput()))}, {"progress", cut(workflowValue(w.GetProgress()))}, {"result", cut(workflowValue(w.GetResult()))},
	} {
		if f[1] != "" && f[1] != moment(nil) {
			facts.row(f[0], f[1])
		}
	}
	if err := facts.print(a.env.Stdout, a.out()); err != nil || len(w.GetSteps()) == 0 {
		return err
	}
	t := newTable("STEP", "STARTED", "TOOK", "ACTION", "STATE", "ATTEMPTS", "INPUT", "RESULT", "ERROR")
	for _, s := range w.GetSteps() {
		took, state := "", s.GetState()
		if s.GetStarted() != nil && s.GetFinished() != nil {
			took = s.GetFinished().AsTime().Sub(s.GetStarted().AsTime()).Round(time.Millisecond).String()
		}
		if s.GetHttpStatus() != 0 {
			state = fmt.Sprintf("%s (%d)", state, s.GetHttpStatus())
		}
		t.row(fmt.Sprint(s.GetNumber()), moment(s.GetStarted()), took, cut(s.GetSummary()), state, fmt.Sprint(s.GetAttempts()),
			cut(workflowValue(s.GetInput())), cut(workflowValue(s.GetResult())), strings.TrimPrefix(s.GetError(), s.GetSummary()+": "))
	}
	if _, err := fmt.Fprintln(a.env.Stdout); err != nil {
		return err
	}
	return t.print(a.env.Stdout, a.out())
}
