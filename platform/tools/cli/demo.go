package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

func (a *app) demoCommand() *cobra.Command {
	o := DemoOptions{Out: a.env.Stdout, Log: a.env.Stderr}
	cmd := &cobra.Command{
		Use:   "demo [NAME]",
		Short: "Run example pipelines on a temporary server",
		Long: `Start a temporary server, run example pipelines and print their results. The server
keeps running with live data, so that you can explore the web console and try other
commands. Press Ctrl-C to stop it and delete its data.

  sql       a SQL pipeline that maintains a materialized view of generated orders
  fraud     sql, plus stateful functions that detect card fraud; requires Go
  flights   sql, plus a function that analyzes real flight data; requires Go and a
            clone of the Weir repository

The default is fraud if Go is installed, and sql otherwise.`,
		Example: "  weir demo\n  weir demo sql --listen 127.0.0.1:8080\n  weir demo flights",
		Args:    atMostOne, ValidArgs: a.env.Local.Demos,
		RunE: func(cmd *cobra.Command, args []string) error {
			if a.env.Local.RunDemo == nil {
				return errNotBuiltIn(cmd)
			}
			if len(args) == 1 {
				o.Name = args[0]
				if names := a.env.Local.Demos; !slices.Contains(names, o.Name) {
					return fail(ExitNotFound, fmt.Errorf("unknown demo %s", quote(o.Name)), "available demos: %s", strings.Join(names, ", "))
				}
			}
			return asked(cmd.Context(), a.env.Local.RunDemo(cmd.Context(), o))
		},
	}
	cmd.Flags().StringVar(&o.Listen, "listen", "", "loopback address of the API and the console (default: 127.0.0.1:7070, or a free port if that is in use)")
	return cmd
}
