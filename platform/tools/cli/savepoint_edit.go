package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/stateedit"
	"github.com/weirstream/weir/platform/store/blob/fileblob"
)

func (a *app) savepointEdit() *cobra.Command {
	var (
		options            stateedit.Options
		set, remove, label string
		local              bool
		o                  outputFormat
	)
	cmd := &cobra.Command{
		Use: "edit ID (--set QUERY | --delete QUERY)", Short: "Create a savepoint with keys set or deleted",
		Long: `Create a new savepoint from an existing one by setting or deleting the keys that a SQL
query returns. For --set, the query returns the key columns and the new values, named as
weir state dump shows them. For --delete, it returns only the key columns.

To bootstrap the state of a new pipeline, apply the pipeline with --stopped, create a
savepoint (which will be empty), and then edit that savepoint.`,
		Example: `  weir savepoint edit s1 --set 'SELECT customer, spent AS ` + "`sum`" + ` FROM history'
  weir savepoint edit s1 --operator counter --delete "SELECT 'ann' AS customer"`,
		Args: names("ID"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if (set == "") == (remove == "") {
				return usageError(errors.New("exactly one of --set and --delete is required"), "see: weir savepoint edit --help")
			}
			if local && a.env.Local.RunBounded == nil {
				return errNotBuiltIn(cmd)
			}
			dir, err := os.MkdirTemp("", "weir-savepoint-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)
			options.Delete, options.Dir = remove != "", dir
			p := a.startProgress(waiting("editing savepoint " + args[0]))
			edit, created, err := a.editSavepoint(cmd.Context(), c, args[0], cmp.Or(label, "edit of "+args[0]), options, func(edit *stateedit.Edit) error {
				if local {
					return a.addLocalRows(cmd.Context(), dir, cmp.Or(set, remove), edit)
				}
				return a.addServerRows(cmd.Context(), c, cmp.Or(set, remove), edit)
			})
			p.end()
			switch {
			case err != nil:
				return fmt.Errorf("cannot edit savepoint %q: %w", args[0], err)
			case o == formatJSON:
				return printJSON(a.env.Stdout, created)
			case options.Delete:
				a.confirm("savepoint %s: deleted %s, %d not found", created.GetId(), many(edit.Deleted, "key"), edit.Missing)
			default:
				a.confirm("savepoint %s: set %s", created.GetId(), many(edit.Rows, "key"))
			}
			return nil
		}),
	}
	f := cmd.Flags()
	f.StringVar(&set, "set", "", "SQL query that returns keys and their new values")
	f.StringVar(&remove, "delete", "", "SQL query that returns the keys to delete")
	f.BoolVar(&local, "local", false, "run the query in this process, where it can read local files")
	f.StringVar(&options.Operator, "operator", "", "operator to edit (default: the only operator with keyed state)")
	f.StringVar(&options.State, "state", "", "name of the function state to edit (default: the function's only state; with --delete, all states and timers)")
	f.StringVar(&label, "label", "", "label of the new savepoint")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// editSavepoint exports a savepoint to a temporary directory, edits it there and imports the result.
func (a *app) editSavepoint(ctx context.Context, c *clients, id, label string, o stateedit.Options, addRows func(*stateedit.Edit) error) (*stateedit.Edit, *weirv1.Savepoint, error) {
	blobs, err := fileblob.Open(filepath.Join(o.Dir, "savepoint"))
	if err != nil {
		return nil, nil, err
	}
	defer blobs.Close()
	in, err := a.exportArchive(ctx, c, id)
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	savepoint, err := savepoints.Unpack(ctx, blobs, in)
	if err != nil {
		return nil, nil, cmp.Or(in.stream.Err(), err)
	}
	edit, err := stateedit.New(savepoint, o)
	if err != nil {
		return nil, nil, err
	}
	defer edit.Close()
	if err := addRows(edit); err != nil {
		return nil, nil, err
	}
	if err := edit.Apply(ctx); err != nil {
		return nil, nil, err
	}
	r, w := io.Pipe()
	defer r.Close()
	go func() { _ = w.CloseWithError(savepoint.Pack(ctx, w)) }() // it never fails
	imported, err := a.importArchive(ctx, c, r, label)
	return edit, imported.GetSavepoint(), err
}
