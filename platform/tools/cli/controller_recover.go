package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/raftmeta"
)

func (a *app) controllerRecover() *cobra.Command {
	var dir, id string
	yes := false
	cmd := &cobra.Command{
		Use: "recover --data-dir DIR", Short: "Recover a cluster that has permanently lost its quorum",
		Long: `Turn one surviving controller into a single-controller cluster after a majority of the
controllers has been permanently lost. Run this command on the machine of the
surviving controller while its server is stopped.

Without --yes, the command only shows the last entry of the Raft log. If several
controllers survive, choose the one with the highest term. If the terms are equal,
choose the one with the highest entry index.

Changes that were stored only on the lost controllers are lost. Jobs restart from the
latest checkpoint that this controller has recorded. A job fails if an exactly-once
sink already contains later output, until you resume it with --allow-duplicates.

After recovery, start the server as before, then add controllers with empty data
directories. Never restart the other controllers on their old data directories: they
would form a second cluster on the same NATS streams and object store.`,
		Example: `  weir controller recover --data-dir /var/lib/weir
  weir controller recover --data-dir /var/lib/weir --node-id node-2 --yes`,
		Args: names(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.env.Local.Recover == nil || a.env.Local.Remains == nil {
				return errNotBuiltIn(cmd)
			}
			if dir == "" {
				return usageError(errors.New("--data-dir is required"), "specify the data directory of a surviving controller")
			}
			if yes && id == "" {
				return usageError(errors.New("--node-id is required with --yes"), "to list the controller IDs, run: weir controller recover --data-dir %s", dir)
			}
			if !yes {
				r, err := a.env.Local.Remains(dir)
				if err != nil {
					return err
				}
				return a.showRemains(dir, r)
			}
			r, err := a.env.Local.Recover(dir, id)
			if err != nil {
				return err
			}
			a.confirm("controller %s is now the only controller of cluster %s; start its server, and start other controllers only on empty data directories", id, r.Cluster)
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&dir, "data-dir", "", "data directory of the surviving controller")
	f.StringVar(&id, "node-id", "", "ID of the surviving controller")
	f.BoolVar(&yes, "yes", false, "perform the recovery; confirms that the other controllers are permanently lost")
	must(cmd.MarkFlagDirname("data-dir"))
	return cmd
}

func (a *app) showRemains(dir string, r raftmeta.Remains) error {
	var members []string
	for _, m := range r.Members {
		members = append(members, fmt.Sprintf("%s at %s", m.ID, m.Address))
	}
	written := "in a snapshot"
	if !r.Written.IsZero() {
		written = r.Written.UTC().Format(time.RFC3339)
	}
	if err := pairs(a.env.Stdout, a.out(), "cluster", r.Cluster, "controllers", strings.Join(members, ", "), "last entry", fmt.Sprintf("%d of term %d, %s", r.Entry, r.Term, written)); err != nil {
		return err
	}
	a.confirm("nothing was changed; to recover from this controller, run: weir controller recover --data-dir %s --node-id ID --yes", dir)
	return nil
}
