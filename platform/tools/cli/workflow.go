package cli

import (
	"cmp"
	"errors"
	"fmt"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/functions"
)

func (a *app) workflowCommand() *cobra.Command {
	return group("workflow", "Start, inspect, retry and cancel workflows",
		`A workflow's handler is suspended while it awaits a call, a request, a sleep or a
signal. It is paused if it has failed.`,
		a.workflowStart(), a.workflowSignal(), a.workflowResult(), a.workflowList(), a.workflowDescribe(), a.workflowRetry(), a.workflowCancel())
}

func (a *app) workflowList() *cobra.Command {
	var o outputFormat
	var filter workflowFilter
	cmd := &cobra.Command{
		Use: "list [TYPE | ADDRESS]", Aliases: []string{"ls"}, Short: "List suspended workflows",
		Long:              "List up to 1,000 suspended handlers as of the latest checkpoint, for one address, one\nfunction type or the whole namespace.",
		Example:           "  weir function workflow list\n  weir function workflow list shop/order/o-17 -o json",
		Args:              atMostOne,
		ValidArgsFunction: a.completeName(functionTypes),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			m, err := c.functions.ListWorkflows(cmd.Context(), filter.request(a.namespace, args))
			if err != nil {
				return fmt.Errorf("list workflows: %w", err)
			}
			if m.Msg.GetMore() {
				defer a.confirm("the list is truncated; to see all handlers, query the table weir_workflows with weir sql")
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, m.Msg.GetWorkflows())
			}
			if len(m.Msg.GetWorkflows()) == 0 {
				a.confirm("no suspended workflows match")
				return nil
			}
			t := newTable("ADDRESS", "STARTED", "AWAITING", "UNTIL", "QUEUED", "MODULE")
			for _, w := range m.Msg.GetWorkflows() {
				awaiting := w.GetAwaiting()
				if w.GetFailure() != "" {
					awaiting = fmt.Sprintf("paused after step %d: %s", w.GetSteps(), w.GetFailure())
				}
				t.row(w.GetType()+"/"+w.GetId(), moment(w.GetStarted()), cut(awaiting), moment(w.GetUntil()), count(w.GetMessages()), fmt.Sprintf("%.12s", w.GetModuleDigest()))
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	filter.flags(cmd)
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) workflowCancel() *cobra.Command {
	var force bool
	var filter workflowFilter
	cmd := &cobra.Command{
		Use: "cancel ADDRESS", Short: "Cancel a suspended workflow",
		Long: `Cancel the suspended handler of an address. Its current steps fail with an error that
the handler can catch in order to compensate. With --paused or --failure, the argument
can be a function type.

The request is stored durably and is processed in order with other messages. It also
removes the address's delayed start or cron schedule.`,
		Example:           "  weir function workflow cancel shop/order/o-17",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			return a.eachWorkflow(cmd, c, filter, args, "cancellation", func(address functions.Address) error {
				if !force {
					a.warnIfFutile(cmd, c, address, true)
				}
				r := &weirv1.CancelWorkflowRequest{Namespace: a.namespace, Type: address.Type, Id: address.ID, Force: force}
				_, err := c.functions.CancelWorkflow(cmd.Context(), connect.NewRequest(r))
				return err
			})
		}),
	}
	filter.flags(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "discard the handler without running it again, and cancel its child workflows")
	return cmd
}

// warnIfFutile does not fail, because the workflow can change before the cancellation or the retry arrives.
func (a *app) warnIfFutile(cmd *cobra.Command, c *clients, address functions.Address, cancels bool) {
	got, err := c.functions.GetWorkflow(cmd.Context(), connect.NewRequest(&weirv1.GetWorkflowRequest{Namespace: a.namespace, Type: address.Type, Id: address.ID}))
	if connect.CodeOf(err) == connect.CodeNotFound {
		a.confirm("warning: the latest checkpoint has no workflow %s", address)
	}
	if err != nil {
		return
	}
	switch w := cmp.Or(got.Msg.GetOther(), got.Msg.GetWorkflow()); {
	case w.GetState() == functions.WorkflowPaused && !w.GetHasFailedSteps():
		a.confirm("warning: %s has no unhandled failed step, so it will probably stay paused; use retry with --latest-code or --from-step, or cancel --force", address)
	case w.GetCanceling() && cancels:
		a.confirm("warning: %s was already canceled; retry it if it is paused, or end it with --force", address)
	}
}

func (a *app) workflowRetry() *cobra.Command {
	var filter workflowFilter
	var latestCode bool
	var fromStep uint32
	cmd := &cobra.Command{
		Use: "retry ADDRESS", Short: "Continue a paused workflow",
		Long: `Continue a handler that has paused because it failed. Its last failed calls and requests
run again with the same idempotency keys, and its completed steps do not. With --paused
or --failure, the argument can be a function type.`,
		Example:           "  weir function workflow retry shop/order/o-17 --latest-code\n  weir function workflow retry shop/order --failure 'status 503'",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if cmd.Flags().Changed("from-step") && fromStep == 0 {
				return usageError(errors.New("invalid step 0"), "the first step is 1")
			}
			return a.eachWorkflow(cmd, c, filter, args, "retry", func(address functions.Address) error {
				if !latestCode && fromStep == 0 {
					a.warnIfFutile(cmd, c, address, false)
				}
				r := &weirv1.RetryWorkflowRequest{Namespace: a.namespace, Type: address.Type, Id: address.ID, LatestCode: latestCode, FromStep: fromStep}
				_, err := c.functions.RetryWorkflow(cmd.Context(), connect.NewRequest(r))
				return err
			})
		}),
	}
	filter.flags(cmd)
	cmd.Flags().BoolVar(&latestCode, "latest-code", false, "continue on the module and configuration of the current revision")
	cmd.Flags().Uint32Var(&fromStep, "from-step", 0, "run this step and all later ones again, with new idempotency keys; the first step is 1")
	return cmd
}

// workflowFilter selects paused handlers.
type workflowFilter struct {
	paused  bool
	failure string
}

func (f *workflowFilter) flags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.paused, "paused", false, "select the paused handlers")
	cmd.Flags().StringVar(&f.failure, "failure", "", "select the paused handlers whose failure contains this text")
}

func (f *workflowFilter) request(namespace string, args []string) *connect.Request[weirv1.ListWorkflowsRequest] {
	r := &weirv1.ListWorkflowsRequest{Namespace: namespace, Paused: f.paused, Failure: f.failure}
	if len(args) > 0 {
		r.Type = args[0]
		if address, err := functions.ParseAddress(args[0]); err == nil {
			r.Type, r.Id = address.Type, address.ID
		}
	}
	return connect.NewRequest(r)
}

// eachWorkflow sends a command to an address, or to the handlers that a filter selects.
func (a *app) eachWorkflow(cmd *cobra.Command, c *clients, filter workflowFilter, args []string, command string, send func(functions.Address) error) error {
	var selected []functions.Address
	var incomplete error
	if filter == (workflowFilter{}) {
		address, err := functions.ParseAddress(args[0])
		if err != nil {
			return usageError(err, "run weir function workflow list to see the addresses, or add --paused for a whole type")
		}
		selected = append(selected, address)
	} else {
		m, err := c.functions.ListWorkflows(cmd.Context(), filter.request(a.namespace, args))
		if err != nil {
			return fmt.Errorf("list workflows: %w", err)
		}
		for _, w := range m.Msg.GetWorkflows() {
			selected = append(selected, functions.Address{Type: w.GetType(), ID: w.GetId()})
		}
		if m.Msg.GetMore() && len(selected) > 0 {
			incomplete = fmt.Errorf("more than %d workflows match; run the command again for the others", len(selected))
		}
	}
	if len(selected) == 0 {
		a.confirm("no paused workflows match")
	}
	for _, address := range selected {
		if err := send(address); err != nil {
			return fmt.Errorf("request the %s of %s: %w", command, address, err)
		}
		a.confirm("requested the %s of %s", command, address)
	}
	return incomplete
}
