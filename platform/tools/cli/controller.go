package cli

import (
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) controllerCommand() *cobra.Command {
	return group("controller", "Manage the controllers of a cluster",
		`Controllers store the catalog and replicate it with Raft. A cluster has one, three or
five controllers, one of which is the leader. Changes to the catalog require a
majority of the controllers. Pipelines that are already running continue even if no
majority is available.`,
		a.controllerList(), a.controllerAdd(), a.controllerRemove(), a.controllerRecover())
}

func (a *app) controllerList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List controllers and show the leader",
		Long: `List the controllers in the Raft configuration, with their roles, their advertised
addresses and whether the leader can reach them.`,
		Example: "  weir controller list",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.workers.ListControllers(cmd.Context(), connect.NewRequest(&weirv1.ListControllersRequest{}))
			if err != nil {
				return fmt.Errorf("list controllers: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetControllers())
			}
			led := slices.ContainsFunc(r.Msg.GetControllers(), (*weirv1.ClusterController).GetLeader)
			t := newTable("ID", "ROLE", "RAFT", "URL", "VERSION", "REACHABLE")
			for _, m := range r.Msg.GetControllers() {
				role := "voter"
				switch {
				case m.GetLeader():
					role = "leader"
				case !m.GetVoter():
					role = "learner"
				}
				answers := "yes"
				switch {
				case !led:
					answers = "no leader"
				case m.GetSilentSince() != nil:
					answers = fmt.Sprintf("no (unreachable for %s)", time.Since(m.GetSilentSince().AsTime()).Round(time.Second))
				}
				t.row(m.GetId(), role, m.GetRaftAddress(), m.GetUrl(), m.GetVersion(), answers)
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) controllerAdd() *cobra.Command {
	return &cobra.Command{
		Use: "add ID HOST:PORT", Short: "Add a controller to the cluster",
		Long: `Add a controller as a Raft voter, or change the Raft address of an existing voter.

First start the new controller on an empty data directory with --node-id,
--raft-listen and --await-join. It becomes a voter once it has replicated the whole
catalog. Until then, it does not count toward the quorum.`,
		Example: "  weir controller add node-4 10.0.0.9:7080",
		Args:    names("ID", "HOST:PORT"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if _, err := c.workers.AddController(cmd.Context(), connect.NewRequest(&weirv1.AddControllerRequest{Id: args[0], RaftAddress: args[1]})); err != nil {
				return fmt.Errorf("cannot add controller %q: %w", args[0], err)
			}
			a.confirm("controller %s at %s is now a voter", args[0], args[1])
			return nil
		}),
	}
}

func (a *app) controllerRemove() *cobra.Command {
	return &cobra.Command{
		Use: "remove ID", Aliases: []string{"rm"}, Short: "Remove a controller from the cluster",
		Long: "Remove a controller from the Raft configuration, whether or not it is running. A\n" +
			"majority of the controllers (two of three, or three of five) must be available.",
		Example: "  weir controller remove node-4",
		Args:    names("ID"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if _, err := c.workers.RemoveController(cmd.Context(), connect.NewRequest(&weirv1.RemoveControllerRequest{Id: args[0]})); err != nil {
				return fmt.Errorf("cannot remove controller %q: %w", args[0], err)
			}
			a.confirm("removed controller %s", args[0])
			return nil
		}),
	}
}
