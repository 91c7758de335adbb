package cli

import (
	"fmt"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) auditCommand() *cobra.Command {
	var (
		since  time.Duration
		follow bool
		o      outputFormat
	)
	cmd := &cobra.Command{
		Use: "audit", Short: "Show the audit log",
		Long: `Show the audit log: every API call that made or attempted a change. Each entry
contains the time, the caller (a token ID, or loopback), the method, the target, the
outcome and the remote address. Entries are listed oldest first. Publish calls are
aggregated into one entry per minute with a call count.

This command requires the admin role. A token that is limited to one namespace shows
only the entries of that namespace.

Each controller stores only the calls that it executed while it was the leader. To see
the complete log, query each controller with --server.`,
		Example: "  weir audit --since 1h\n  weir audit -f\n  weir audit --since 24h -o json | jq 'select(.outcome != \"ok\")'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			q := &weirv1.ReadAuditRequest{Follow: follow}
			if since < 0 {
				return usageError(fmt.Errorf("--since must not be negative, got %s", since), "use a duration such as --since 1h")
			}
			if since > 0 {
				q.Since = timestamppb.New(time.Now().Add(-since))
			}
			s, err := c.audit.ReadAudit(cmd.Context(), connect.NewRequest(q))
			if err != nil {
				return fmt.Errorf("cannot read the audit log: %w", err)
			}
			defer s.Close()
			for s.Receive() {
				for _, e := range s.Msg().GetEntries() {
					if err := a.printAudit(e, o); err != nil {
						return err
					}
				}
			}
			if err := s.Err(); err != nil {
				return asked(cmd.Context(), fmt.Errorf("cannot read the audit log: %w", err))
			}
			return nil
		}),
	}
	cmd.Flags().DurationVar(&since, "since", 0, "show only entries newer than this, such as 1h (default: all retained entries)")
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new entries until Ctrl-C")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// printAudit prints a line for an entry, so that following ones can come at any time.
func (a *app) printAudit(e *weirv1.AuditEntry, o outputFormat) error {
	if o == formatJSON {
		return printJSONLine(a.env.Stdout, e)
	}
	what := e.GetTarget()
	if e.GetNamespace() != "" {
		what = e.GetNamespace() + "/" + what
	}
	line := fmt.Sprintf("%s  %-10s  %-41s  %-24s  %s", moment(e.GetTime()), orDefault(e.GetCaller(), "-"), e.GetMethod(), orDefault(what, "-"), e.GetOutcome())
	if e.GetRemote() != "" {
		line += "  " + e.GetRemote()
	}
	if e.GetForwardedFor() != "" {
		line += " for " + e.GetForwardedFor()
	}
	if e.GetCount() > 1 {
		line += fmt.Sprintf("  %s calls", count(uint64(e.GetCount())))
	}
	_, err := fmt.Fprintln(a.env.Stdout, line)
	return err
}
