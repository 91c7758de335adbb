package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/base/auth/localuser"
)

func (a *app) tokenLocal() *cobra.Command {
	var link bool
	cmd := &cobra.Command{
		Use: "local", Short: "Print the local token of a server on this machine",
		Long: `Print the local token of a server that runs on this machine without --auth. The token
gives full access until the server stops. Only the server's user, and the group of the
packaged service, can read it.

The CLI finds this token by itself. Other programs need it on macOS, and on Linux if
they run as another user.`,
		Example: "  curl -H \"Authorization: Bearer $(weir token local)\" 127.0.0.1:7070/v1/views\n  weir token local --console",
		Args:    names(),
		RunE: func(*cobra.Command, []string) error {
			urls, err := parseServers(a.server)
			if err != nil {
				return err
			}
			text, _ := localuser.FindToken(urls[0])
			if text == "" {
				return fail(ExitDenied, fmt.Errorf("no local token found for %s", urls[0]),
					"run this command as the server's user while the server is running; a server that was started with --auth has no local token")
			}
			if link {
				text = localuser.ConsoleLink(urls[0].String())
			}
			fmt.Fprintln(a.env.Stdout, text)
			return nil
		},
	}
	cmd.Flags().BoolVar(&link, "console", false, "print a link to the web console that contains the token")
	return cmd
}
