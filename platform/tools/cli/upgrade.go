package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/service/backup"
)

func (a *app) upgradeCommand() *cobra.Command {
	return group("upgrade", "Prepare an upgrade", "Run these commands with the new version before you upgrade a server.", a.upgradeCheck())
}

func (a *app) upgradeCheck() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "check BACKUP|-", Short: "List what an upgrade will do to each pipeline",
		Long: `List how this version will migrate each pipeline in a backup. The file is read locally,
and nothing is changed. The route is one of these:

  recompile  The pipeline gets today's plan, with all its state.
  keep       It continues with its operators. Its next edit may require a backfill.
  backfill   It has wrong results, which are recomputed if its input is complete.
  stop       It has wrong results, and stops until you apply its file.
  none       It already has today's format.`,
		Example: "  weir upgrade check weir.backup",
		Args:    names("BACKUP|-"),
		RunE: func(_ *cobra.Command, args []string) error {
			in, _, err := a.openBackup(args[0])
			if err != nil {
				return fmt.Errorf("read backup: %w", err)
			}
			defer in.Close()
			migrations, err := backup.Migrations(in)
			if err != nil {
				return fmt.Errorf("cannot read backup %s: %w", args[0], err)
			}
			if o == formatJSON {
				return a.printAny(migrations)
			}
			t := newTable("NAMESPACE", "PIPELINE", "ROUTE", "REASON")
			for _, m := range migrations {
				t.row(m.Namespace, m.Pipeline, string(m.Route), cmp.Or(m.Reason, "-"))
			}
			return t.print(a.env.Stdout, a.out())
		},
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}
