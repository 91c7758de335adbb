package cli

import (
	"fmt"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/functions"
)

func (a *app) quarantineCommand() *cobra.Command {
	return group("quarantine", "Manage quarantined addresses of remote functions",
		`When calls to a remote function keep failing for an address, that address is
quarantined: its messages are queued while other addresses continue. Quarantined
addresses are retried automatically with backoff. Use release to retry immediately, or
drop to discard the queued messages.`,
		a.quarantineList(), a.quarantineShow(), a.quarantineControl("release", weirv1.QuarantineAction_QUARANTINE_ACTION_RELEASE),
		a.quarantineControl("drop", weirv1.QuarantineAction_QUARANTINE_ACTION_DROP))
}

func (a *app) quarantineList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list [TYPE]", Aliases: []string{"ls"}, Short: "List quarantined addresses",
		Long:              "List up to 1,000 quarantined addresses as of the latest checkpoint, for one function\ntype or for the whole namespace.",
		Example:           "  weir function quarantine list\n  weir function quarantine list com.example/greeter -o json | jq -r '.[].id'",
		Args:              atMostOne,
		ValidArgsFunction: a.completeName(functionTypes),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			r := &weirv1.ListQuarantineRequest{Namespace: a.namespace}
			if len(args) > 0 {
				r.Type = args[0]
			}
			m, err := c.functions.ListQuarantine(cmd.Context(), connect.NewRequest(r))
			if err != nil {
				return fmt.Errorf("cannot list the quarantined addresses: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, m.Msg.GetFunctions())
			}
			if len(m.Msg.GetFunctions()) == 0 {
				a.confirm("no addresses are in quarantine")
				return nil
			}
			t := newTable("ADDRESS", "PIPELINE", "SINCE", "ATTEMPTS", "QUEUED", "REASON")
			for _, f := range m.Msg.GetFunctions() {
				t.row(f.GetType()+"/"+f.GetId(), f.GetPipeline(), moment(f.GetSince()), fmt.Sprint(f.GetAttempts()), count(f.GetMessages()), cut(f.GetReason()))
			}
			if err := t.print(a.env.Stdout, a.out()); err != nil {
				return err
			}
			if m.Msg.GetMore() {
				a.confirm("the list is truncated; specify a function type to narrow it")
			}
			return nil
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) quarantineShow() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "show ADDRESS", Short: "Show why an address is quarantined",
		Long:              "Show a quarantined address and its full error, as of the latest checkpoint.",
		Example:           "  weir function quarantine show com.example/greeter/ann",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			address, err := functions.ParseAddress(args[0])
			if err != nil {
				return usageError(err, "run weir function quarantine list to see the addresses")
			}
			m, err := c.functions.ListQuarantine(cmd.Context(), connect.NewRequest(&weirv1.ListQuarantineRequest{Namespace: a.namespace, Type: address.Type, Id: address.ID}))
			if err != nil {
				return fmt.Errorf("cannot show quarantined address %s: %w", args[0], err)
			}
			if len(m.Msg.GetFunctions()) == 0 {
				return fmt.Errorf("address %s was not quarantined at the time of the latest checkpoint", args[0])
			}
			f := m.Msg.GetFunctions()[0]
			if o == formatJSON {
				return printJSON(a.env.Stdout, f)
			}
			return pairs(a.env.Stdout, a.out(), "address", args[0], "pipeline", f.GetPipeline(), "since", moment(f.GetSince()),
				"attempts", fmt.Sprint(f.GetAttempts()), "queued", count(f.GetMessages())+" messages", "reason", f.GetReason())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) quarantineControl(name string, action weirv1.QuarantineAction) *cobra.Command {
	short, long, done := "Retry a quarantined address immediately", "Retry a quarantined address immediately. If the request fails again, the address\nremains in quarantine.", "retrying %s"
	if action == weirv1.QuarantineAction_QUARANTINE_ACTION_DROP {
		short, done = "Discard the queued messages of a quarantined address", "discarding the queued messages of %s"
		long = "Discard the queued messages of a quarantined address. They become dead letters if the\n" +
			"pipeline has dead letters enabled. Later messages are delivered normally."
	}
	return &cobra.Command{
		Use: name + " ADDRESS", Short: short,
		Long:              long + "\n\nThe request is stored durably and is processed in order with other messages.",
		Example:           "  weir function quarantine " + name + " com.example/greeter/ann",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			address, err := functions.ParseAddress(args[0])
			if err != nil {
				return usageError(err, "run weir function quarantine list to see the addresses")
			}
			there, err := c.functions.ListQuarantine(cmd.Context(), connect.NewRequest(&weirv1.ListQuarantineRequest{Namespace: a.namespace, Type: address.Type, Id: address.ID}))
			if err != nil {
				return fmt.Errorf("%s %s: %w", name, args[0], err)
			}
			if _, err := c.functions.ControlQuarantine(cmd.Context(), connect.NewRequest(&weirv1.ControlQuarantineRequest{
				Namespace: a.namespace, Type: address.Type, Id: address.ID, Action: action,
			})); err != nil {
				return fmt.Errorf("%s %s: %w", name, args[0], err)
			}
			if len(there.Msg.Functions) == 0 {
				a.confirm("%s is not in quarantine as of the latest checkpoint; the request was stored in case it has been quarantined since", args[0])
				return nil
			}
			a.confirm(done, args[0])
			return nil
		}),
	}
}
