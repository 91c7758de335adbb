package cli

import (
	"errors"
	"fmt"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) deadLetterDelete() *cobra.Command {
	var (
		upTo     uint64
		replayed bool
	)
	cmd := &cobra.Command{
		Use: "delete PIPELINE [ID...]", Aliases: []string{"rm"}, Short: "Delete dead letters",
		Long: `Delete dead letters by ID, or all dead letters up to an ID. Deleted dead letters can
no longer be listed or replayed.

One message of the dead-letter topic can contain several dead letters. Its storage is
freed when the last of them is deleted.`,
		Example:           "  weir deadletter delete flights 17 18\n  weir deadletter delete flights --up-to 1800000 --replayed",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if len(args) == 0 {
				return usageError(errors.New("missing argument PIPELINE"), "usage: %s", cmd.UseLine())
			}
			if (upTo > 0) == (len(args) > 1) {
				return usageError(errors.New("specify either dead letter IDs or --up-to ID"), "to list the IDs, run: weir deadletter list %s", args[0])
			}
			q := &weirv1.DeleteDeadLettersRequest{Namespace: a.namespace, Name: args[0], UpTo: upTo, Replayed: replayed}
			for _, s := range args[1:] {
				id, err := letterID(s)
				if err != nil {
					return err
				}
				q.Ids = append(q.Ids, id)
			}
			r, err := c.pipelines.DeleteDeadLetters(cmd.Context(), connect.NewRequest(q))
			if err != nil {
				return fmt.Errorf("cannot delete the dead letters of pipeline %q: %w", args[0], err)
			}
			a.confirm("deleted %s dead letters", count(r.Msg.GetLetters()))
			return nil
		}),
	}
	cmd.Flags().Uint64Var(&upTo, "up-to", 0, "delete all dead letters up to and including this ID")
	cmd.Flags().BoolVar(&replayed, "replayed", false, "with --up-to, delete only dead letters that have been replayed")
	return cmd
}
