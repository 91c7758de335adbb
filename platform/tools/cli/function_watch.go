package cli

import (
	"fmt"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/functions"
)

// watchEvery is the polling interval for new messages.
const watchEvery = 500 * time.Millisecond

func (a *app) functionWatch() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "watch ADDRESS", Short: "Watch the messages of a function instance",
		Long: `Print the messages that an address receives, sends and rejects, until Ctrl-C. Values
are truncated to 1 KiB. There is no overhead when no address is being watched.

Watching does not wake a sleeping pipeline. Messages appear once the pipeline wakes
up.`,
		Example:           "  weir function watch com.example/counter/acct-7\n  weir function watch com.example/counter/acct-7 -o json | jq 'select(.kind == \"refused\")'",
		Args:              names("ADDRESS"),
		ValidArgsFunction: a.completeAddress,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			address, err := functions.ParseAddress(args[0])
			if err != nil {
				return usageError(err, "an address is TYPE/ID; run weir function list to see the types")
			}
			q := &weirv1.WatchFunctionRequest{Namespace: a.namespace, Type: address.Type, Id: address.ID}
			for said := ""; ; {
				r, err := c.functions.WatchFunction(cmd.Context(), connect.NewRequest(q))
				switch {
				case cmd.Context().Err() != nil:
					return nil //nolint:nilerr // the user has ended the command
				case connect.CodeOf(err) == connect.CodeAborted: // its task is moving
				case err != nil:
					return fmt.Errorf("watch %s: %w", args[0], err)
				default:
					now := "watching " + args[0] + "; press Ctrl-C to stop"
					if r.Msg.GetSince() == nil {
						now = "the pipeline is " + r.Msg.GetState() + "; messages will appear once its tasks are running"
					}
					if now != said {
						said = now
						a.confirm("%s", now)
					}
					for _, e := range r.Msg.GetEvents() {
						q.After = e.GetNumber()
						if err := a.printEvent(e, o); err != nil {
							return err
						}
					}
				}
				select {
				case <-time.After(watchEvery):
				case <-cmd.Context().Done():
					return nil
				}
			}
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// eventWords describe an event from the address's point of view. The other party follows them.
var eventWords = map[weirv1.FunctionEvent_Kind]string{
	weirv1.FunctionEvent_KIND_RECEIVED: "received from", weirv1.FunctionEvent_KIND_SENT: "sent to", weirv1.FunctionEvent_KIND_DELAYED: "scheduled for",
	weirv1.FunctionEvent_KIND_CANCELED: "canceled message to", weirv1.FunctionEvent_KIND_EGRESS: "sent to egress", weirv1.FunctionEvent_KIND_REFUSED: "rejected",
}

func (a *app) printEvent(e *weirv1.FunctionEvent, o outputFormat) error {
	if o == formatJSON {
		return printJSONLine(a.env.Stdout, e)
	}
	p := a.out()
	what := eventWords[e.GetKind()]
	switch {
	case e.GetKind() == weirv1.FunctionEvent_KIND_REFUSED:
		what = p.red(what + ": " + oneLine(e.GetReason()))
	case e.GetType() == "":
		what += " an external client"
	case e.GetId() == "":
		what += " " + e.GetType()
	default:
		what += " " + e.GetType() + "/" + e.GetId()
	}
	if ms := e.GetDelayMs(); ms > 0 {
		what += " in " + (time.Duration(ms) * time.Millisecond).String()
	}
	shown := ""
	switch {
	case e.Value == nil:
	case utf8.Valid(e.GetValue()) || e.GetValueBytes() > uint64(len(e.GetValue())):
		shown = cut(oneLine(string(e.GetValue())))
	default:
		shown = size(e.GetValueBytes())
	}
	if t := e.GetTime(); t != nil { // a pending message has no time
		what = p.dim(t.AsTime().UTC().Format("2006-01-02T15:04:05.000Z")) + "  " + what
	}
	_, err := fmt.Fprintf(a.env.Stdout, "%s  %s  %s\n", what, p.dim(e.GetTypename()), shown)
	return err
}
