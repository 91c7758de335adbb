package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// RepairedStream is a damaged stream. Missing describes the messages that it lacks after its repair.
type RepairedStream struct {
	Name, Cause string
	Missing     []string
}

func (a *app) storeRepair() *cobra.Command {
	var dir string
	var yes bool
	cmd := &cobra.Command{
		Use: "repair --data-dir DIR", Short: "Bring damaged streams back online, without their lost records",
		Long: `Remove the corrupt records from the damaged streams of the embedded NATS server, and
accept the loss of truncated and missing files. Run this command as the server's user
while the server is stopped. Without --yes, the command only lists the damage.

Prefer restoring the named file from a backup. After a repair, queries and pipelines
treat the lost records as deleted. The command keeps a copy of each file that it
changes in the stream's directory weir-originals. It skips replicated streams, which
the server repairs by itself.`,
		Example: "  weir store repair --data-dir /var/lib/weir\n  weir store repair --data-dir /var/lib/weir --yes",
		Args:    names(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.env.Local.Repair == nil {
				return errNotBuiltIn(cmd)
			}
			if dir == "" {
				return usageError(errors.New("--data-dir is required"), "specify the data directory of the stopped server")
			}
			streams, err := a.env.Local.Repair(dir, !yes)
			for _, s := range streams {
				fmt.Fprintf(a.env.Stdout, "%s: %s\n", s.Name, s.Cause)
				for _, missing := range s.Missing {
					fmt.Fprintf(a.env.Stdout, "  missing: %s\n", missing)
				}
			}
			switch {
			case err != nil:
			case len(streams) == 0:
				a.confirm("no stream requires a repair")
			case yes:
				a.confirm("repaired; start the server")
			default:
				a.confirm("nothing was changed; to continue without the lost records, add --yes")
			}
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "data-dir", "", "data directory of the stopped server")
	cmd.Flags().BoolVar(&yes, "yes", false, "perform the repair; confirms that the lost records cannot be restored")
	must(cmd.MarkFlagDirname("data-dir"))
	return cmd
}
