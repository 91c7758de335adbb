package cli

import (
	"fmt"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	"github.com/weirstream/weir/abi"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) doctorCommand() *cobra.Command {
	var o outputFormat
	var request weirv1.DoctorRequest
	cmd := &cobra.Command{
		Use: "doctor", Short: "Check the health of the cluster",
		Long: `Check disks, clocks, the catalog, NATS, durability settings, limits, topics and
pipelines, and verify the latest checkpoints. Each finding includes a suggested fix.
The exit code is 1 if any finding is an error.

With --full, the command also reads all stored data and verifies its checksums: every
replica of every topic, the history of tiered topics, all checkpoints and savepoints,
job graphs and modules. With three servers, damaged replicas are then repaired.`,
		Example: "  weir doctor\n  weir doctor --full\n  weir doctor -o json | jq '.[] | select(.severity == \"error\")'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			p := a.startProgress(waiting("checking"))
			r, err := c.system.Doctor(cmd.Context(), connect.NewRequest(&request))
			p.end()
			if err != nil {
				return fmt.Errorf("doctor: %w", err)
			}
			bad := false
			for _, f := range r.Msg.GetFindings() {
				bad = bad || f.GetSeverity() == weirv1.Finding_SEVERITY_ERROR
			}
			if o == formatJSON {
				err = printJSONList(a.env.Stdout, r.Msg.GetFindings())
			} else {
				a.printFindings(r.Msg.GetFindings())
			}
			if err == nil && bad {
				return said(ExitFailure)
			}
			return err
		}),
	}
	cmd.Flags().BoolVar(&request.Full, "full", false, "also read and verify all stored data")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) printFindings(findings []*weirv1.Finding) {
	p := a.out()
	for _, f := range findings {
		word := p.green("ok     ")
		switch f.GetSeverity() {
		case weirv1.Finding_SEVERITY_WARNING:
			word = p.yellow("warning")
		case weirv1.Finding_SEVERITY_ERROR:
			word = p.red("error  ")
		}
		fmt.Fprintf(a.env.Stdout, "%s  %s: %s\n", word, p.bold(f.GetCheck()), f.GetText())
		if f.GetHint() != "" {
			fmt.Fprintf(a.env.Stdout, "         %s\n", f.GetHint())
		}
	}
}

// String says all of it in a line.
func (b Build) String() string {
	return fmt.Sprintf("%s (%s, %s, abi %d.%d)", b.Version, b.Revision, b.Go, abi.Major, abi.Minor)
}

func (a *app) versionCommand() *cobra.Command {
	var (
		o      outputFormat
		client bool
	)
	cmd := &cobra.Command{
		Use: "version", Short: "Show the client and server versions",
		Long:    "Show the client and server versions. If the server is unreachable, or you have not\ngiven the token that it requires, the command shows only the client version and\nstill succeeds.",
		Example: "  weir version\n  weir version --client\n  weir version -o json",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			var server *weirv1.GetVersionResponse
			if !client {
				r, err := c.system.GetVersion(cmd.Context(), connect.NewRequest(&weirv1.GetVersionRequest{}))
				if connect.CodeOf(err) == connect.CodeUnauthenticated && a.bearerToken() == "" {
					a.confirm("the server at %s requires a token to report its version", c.url)
				} else if err != nil && !notReached(err) {
					return fmt.Errorf("cannot get the version of %s: %w", c.url, err)
				}
				if err == nil {
					server = r.Msg
				}
			}
			b := a.env.Build
			if o == formatJSON {
				j := append([]byte(`{"client":{"version":`), appendText(nil, b.Version)...)
				j = append(append(j, `,"revision":`...), appendText(nil, b.Revision)...)
				j = append(append(j, `,"go_version":`...), appendText(nil, b.Go)...)
				j = append(j, fmt.Sprintf(`,"abi_major":%d,"abi_minor":%d},"server":`, abi.Major, abi.Minor)...)
				if server == nil {
					j = append(j, "null"...)
				} else {
					j = appendMessage(j, server.ProtoReflect())
				}
				return indent(a.env.Stdout, append(j, '}'))
			}
			said := b.String()
			if server == nil {
				return pairs(a.env.Stdout, a.out(), "client", said)
			}
			return pairs(a.env.Stdout, a.out(), "client", said,
				"server", fmt.Sprintf("%s (%s, abi %d.%d) at %s", server.GetVersion(), server.GetGoVersion(), server.GetAbiMajor(), server.GetAbiMinor(), c.servers.server()),
				"cluster", server.GetClusterId())
		}),
	}
	cmd.Flags().BoolVar(&client, "client", false, "show only the client version, without contacting the server")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}
