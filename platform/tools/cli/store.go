package cli

import (
	"fmt"
	"strconv"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) storeCommand() *cobra.Command {
	return group("store", "Manage the object store, and repair damaged streams",
		`A cluster claims its object store automatically, and deletes only the objects that its
catalog knows. A cluster that finds the claim of another cluster, or of a newer copy
of its own data directory, runs no pipelines and deletes nothing.`,
		a.storeClaim(), a.storeClean(), a.storeRepair())
}

func (a *app) storeClaim() *cobra.Command {
	var r weirv1.ClaimStoreRequest
	cmd := &cobra.Command{
		Use: "claim", Short: "Claim the object store, or take it over from another cluster",
		Long: `Claim the object store and the NATS streams of this cluster's topics.

Use --takeover only if the cluster that owns the store is permanently gone, for
example after you have restored a backup or an old data directory. If that cluster is
still running, it stops its pipelines. Its objects remain until you run weir store
clean, except for those of pipelines that both catalogs contain.`,
		Example: "  weir store claim\n  weir store claim --takeover",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			if _, err := c.store.ClaimStore(cmd.Context(), connect.NewRequest(&r)); err != nil {
				return fmt.Errorf("cannot claim the object store: %w", err)
			}
			a.confirm("this cluster owns the object store")
			return nil
		}),
	}
	cmd.Flags().BoolVar(&r.Takeover, "takeover", false, "replace the claims of another cluster")
	return cmd
}

func (a *app) storeClean() *cobra.Command {
	var (
		r weirv1.CleanStoreRequest
		o outputFormat
	)
	cmd := &cobra.Command{
		Use: "clean", Short: "List or delete the objects that this cluster does not know",
		Long: `List the checkpoints and savepoints in the object store that this cluster's catalog
does not know. They belong to another cluster, to a previous installation or to an
interrupted import. Weir never deletes them by itself.

With --yes, the command deletes them permanently. First make sure that no other
cluster uses the same --blob URL.`,
		Example: "  weir store clean\n  weir store clean --yes",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			response, err := c.store.CleanStore(cmd.Context(), connect.NewRequest(&r))
			if err != nil {
				return fmt.Errorf("cannot clean the object store: %w", err)
			}
			found := response.Msg
			if o == formatJSON {
				return printJSON(a.env.Stdout, found)
			}
			if found.GetObjects() == 0 {
				a.confirm("the object store contains no unknown objects")
				return nil
			}
			t := newTable("PREFIX", "OBJECTS", "SIZE")
			for _, p := range found.GetPrefixes() {
				t.row(p.GetPrefix(), strconv.FormatUint(p.GetObjects(), 10), size(p.GetBytes()))
			}
			if err := t.print(a.env.Stdout, a.out()); err != nil {
				return err
			}
			if total := fmt.Sprintf("%s (%s)", many(found.GetObjects(), "object"), size(found.GetBytes())); r.GetDelete() {
				a.confirm("deleted %s", total)
			} else {
				a.confirm("nothing was changed; to delete %s, run: weir store clean --yes", total)
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&r.Delete, "yes", false, "delete the objects; confirms that no other cluster needs them")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}
