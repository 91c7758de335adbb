package cli

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/functions"
)

// resultPoll is the wait of one request for a result.
const resultPoll = 10 * time.Second

func (v *value) addRetained(cmd *cobra.Command) {
	v.add(cmd)
	cmd.Flags().Lookup("idempotency-key").Usage = "deduplication key, which is retained for a day by default"
}

func (a *app) workflowStart() *cobra.Command {
	var v value
	var at string
	var delay time.Duration
	var wait bool
	r := &weirv1.StartWorkflowRequest{}
	cmd := &cobra.Command{
		Use: "start ADDRESS", Short: "Start a workflow now, later or on a schedule",
		Long: `Start a workflow, unless one with this ID is scheduled, is running or has ended within
the retention time. The command is therefore safe to repeat.`,
		Example:           "  weir function workflow start shop/order/o-17 --json '{\"amount\":30}' --wait\n  weir function workflow start shop/report/daily --json '{}' --cron '0 6 * * *' --time-zone Europe/Berlin",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) (err error) {
			if r.Message, err = a.message(args[0], &v); err != nil {
				return err
			}
			if delay < 0 {
				return usageError(errors.New("--delay is negative"), "use a duration such as 90s or 2h")
			}
			if r.Namespace, r.IdempotencyKey, r.DelayMs = a.namespace, v.key, uint64(delay.Milliseconds()); at != "" {
				parsed, err := time.Parse(time.RFC3339, at)
				if err != nil {
					return usageError(fmt.Errorf("invalid time %q", at), "use a time such as 2027-01-31T09:00:00+01:00")
				}
				r.At = timestamppb.New(parsed)
			}
			started, err := c.functions.StartWorkflow(cmd.Context(), connect.NewRequest(r))
			if err != nil {
				return fmt.Errorf("start workflow %s: %w", args[0], err)
			}
			w := started.Msg.GetWorkflow()
			if a.confirmStart(args[0], started.Msg); wait || w.GetState() == functions.WorkflowFailed && started.Msg.GetCreated() {
				return a.printResult(cmd, c, w)
			}
			return nil
		}),
	}
	v.addRetained(cmd)
	f := cmd.Flags()
	f.BoolVar(&wait, "wait", false, "wait until the workflow has ended, and print its result")
	f.DurationVar(&delay, "delay", 0, "start after this duration")
	f.StringVar(&at, "at", "", "start at this time, in RFC 3339")
	f.StringVar(&r.Cron, "cron", "", "start at each time of this cron expression, until the workflow is canceled")
	f.StringVar(&r.TimeZone, "time-zone", "", "time zone of --cron (default: UTC)")
	f.BoolVar(&r.Reuse, "reuse", false, "start again if the previous workflow with this ID has ended")
	return cmd
}

func (a *app) confirmStart(address string, r *weirv1.StartWorkflowResponse) {
	switch w := r.GetWorkflow(); {
	case !r.GetCreated():
		a.confirm("%s was not started again, because it already exists (%s)", address, w.GetState())
	case w.GetNextStart() != nil:
		a.confirm("scheduled %s for %s", address, moment(w.GetNextStart()))
	default:
		a.confirm("started %s", address)
	}
}

func (a *app) workflowSignal() *cobra.Command {
	var v value
	cmd := &cobra.Command{
		Use: "signal ADDRESS", Short: "Send a signal to a workflow",
		Long:              "Store a signal, which is buffered until the workflow awaits it. Select the signal with\n--typename.",
		Example:           "  weir function workflow signal shop/order/o-17 --typename shop/approval --json '{\"approved\":true}'",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			m, err := a.message(args[0], &v)
			if err != nil {
				return err
			}
			r := &weirv1.SignalWorkflowRequest{Namespace: a.namespace, Message: m, IdempotencyKey: v.key}
			if _, err := c.functions.SignalWorkflow(cmd.Context(), connect.NewRequest(r)); err != nil {
				return fmt.Errorf("signal workflow %s: %w", args[0], err)
			}
			a.confirm("stored the signal for %s", args[0])
			return nil
		}),
	}
	v.addRetained(cmd)
	return cmd
}

func (a *app) workflowResult() *cobra.Command {
	return &cobra.Command{
		Use: "result ADDRESS", Short: "Wait for a workflow and print its result",
		Long:              "Wait until a workflow that was started by its ID has ended, and print its reply. The\ncommand fails unless the workflow has completed. It keeps waiting while the workflow\nis paused.",
		Example:           "  weir function workflow result shop/order/o-17",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			address, err := workflowAddress(args[0])
			if err != nil {
				return err
			}
			return a.printResult(cmd, c, &weirv1.Workflow{Type: address.Type, Id: address.ID})
		}),
	}
}

func workflowAddress(text string) (functions.Address, error) {
	address, err := functions.ParseAddress(text)
	if err != nil {
		return address, usageError(err, "an address is TYPE/ID; run weir function workflow list to see the suspended ones")
	}
	return address, nil
}

func (a *app) printResult(cmd *cobra.Command, c *clients, w *weirv1.Workflow) error {
	address := w.GetType() + "/" + w.GetId()
	r := &weirv1.GetWorkflowRequest{Namespace: a.namespace, Type: w.GetType(), Id: w.GetId(), WaitMs: uint32(resultPoll.Milliseconds())}
	for !w.GetEnded() {
		got, err := c.functions.GetWorkflow(cmd.Context(), connect.NewRequest(r))
		if err != nil {
			return fmt.Errorf("get workflow %s: %w", address, err)
		}
		before := w.GetState()
		if w = got.Msg.GetWorkflow(); w.GetState() == functions.WorkflowPaused && before != w.GetState() {
			a.confirm("%s is paused until you retry or cancel it: %s", address, cut(w.GetError()))
		}
	}
	switch {
	case w.GetState() != functions.WorkflowCompleted:
		return fmt.Errorf("workflow %s did not complete: %s", address, cmp.Or(w.GetError(), w.GetState()))
	case w.GetResult() == nil:
		a.confirm("%s has completed without a reply", address)
		return nil
	}
	return a.showAnswer(&weirv1.CallResponse{Typename: w.GetResult().GetTypename(), Value: w.GetResult().GetValue()})
}
