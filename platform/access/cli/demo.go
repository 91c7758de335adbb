package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// firstDemo is what `weir demo` shows if nothing is named.
const firstDemo = "fraud"

func (a *app) demoCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "demo [NAME]",
		Short: "See Weir at work: a throw-away server judges card payments and shows its alerts",
		Long: `Start a throw-away server, compile an example's functions, feed them records and show
what comes out. The server then stays for you to look around, until Ctrl-C ends it and
leaves nothing behind. Go has to be installed.

"fraud" has functions that judge card payments together; "flights" reads real flights
and has to be run in a clone of Weir's repository.`,
		Example: "  weir demo\n  weir demo flights",
		Args:    atMostOne, ValidArgs: a.env.Local.Demos,
		RunE: func(cmd *cobra.Command, args []string) error {
			if a.env.Local.RunDemo == nil {
				return errNotBuiltIn(cmd)
			}
			o := DemoOptions{Name: firstDemo, Out: a.env.Stdout, Log: a.env.Stderr}
			if len(args) == 1 {
				o.Name = args[0]
			}
			if names := a.env.Local.Demos; !slices.Contains(names, o.Name) {
				return fail(ExitNotFound, fmt.Errorf("unknown demo %s", quote(o.Name)), "available demos: %s", strings.Join(names, ", "))
			}
			return asked(cmd.Context(), a.env.Local.RunDemo(cmd.Context(), o))
		},
	}
}
