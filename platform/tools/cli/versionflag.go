package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// addVersionFlag makes the root command print the version or its help. Cobra's own flag would require a template (ADR 192).
func (a *app) addVersionFlag(root *cobra.Command) {
	version := root.Flags().Bool("version", false, "print the client version")
	root.Args = func(cmd *cobra.Command, args []string) error {
		if *version {
			return nil
		}
		return noSuchCommand(cmd, args)
	}
	root.RunE = func(cmd *cobra.Command, _ []string) error {
		if !*version {
			return cmd.Help()
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), "weir", a.env.Build.String())
		return err
	}
}
