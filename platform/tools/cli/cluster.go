package cli

import (
	"fmt"
	"net"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/tools/cli/clusterfiles"
)

const clusterInitExample = "weir cluster init prod --hosts 10.0.0.5,10.0.0.6,10.0.0.7 --blob s3://weir/prod"

func (a *app) clusterCommand() *cobra.Command {
	return group("cluster", "Set up a highly available cluster",
		`Three servers and an object store form a cluster that tolerates the loss of any one
server. Each server runs a controller, a worker and an embedded NATS server.`,
		a.clusterInit())
}

func (a *app) clusterInit() *cobra.Command {
	var o clusterfiles.Options
	cmd := &cobra.Command{
		Use: "init DIR --hosts A,B,C --blob URL", Short: "Write the certificates, keys and configuration of three servers",
		Long: `Write a CA, an admin token, an encryption key and a subdirectory for each server to
DIR. Existing files are never overwritten. To renew a certificate, delete its node.pem
and run the command again.`,
		Example: "  " + clusterInitExample,
		Args:    names("DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := o.Validate(); err != nil {
				return usageError(err, "for example: "+clusterInitExample)
			}
			result, err := clusterfiles.Write(args[0], o)
			if err != nil {
				return fail(ExitFailure, err, "existing files are never overwritten; for a new cluster, use an empty directory")
			}
			for _, name := range result.Different {
				fmt.Fprintf(a.env.Stderr, "%s kept %s, which differs from these flags; delete it to write it again\n", a.errs().yellow("warning:"), name)
			}
			fmt.Fprintf(a.env.Stdout, "Files created in %s: %d. Keep this directory private, and back it up.\n\n", args[0], len(result.Created))
			a.printClusterSteps(args[0], o)
			return nil
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.Hosts, "hosts", nil, "comma-separated host names or IP addresses of the three servers (required)")
	f.StringVar(&o.BlobURL, "blob", "", "object store that the servers share, as for weir server (required)")
	f.StringVar(&o.ConfigDir, "config-dir", "/etc/weir", "directory on each host to which you copy its files")
	f.StringVar(&o.DataDir, "data-dir", "/var/lib/weir", "data directory on each host")
	return cmd
}

func (a *app) printClusterSteps(dir string, o clusterfiles.Options) {
	var urls []string
	for i, host := range o.Hosts {
		fmt.Fprintf(a.env.Stdout, "Copy the files in %s to %s on %s.\n", filepath.Join(dir, clusterfiles.NodeID(i)), o.ConfigDir, host)
		urls = append(urls, "https://"+net.JoinHostPort(host, clusterfiles.APIPort))
	}
	fmt.Fprintf(a.env.Stdout, "\nOn each host, run:\n  weir server --config %q\n\nThen connect:\n  export WEIR_SERVER=%q\n  export WEIR_TLS_CA=%q WEIR_TOKEN=$(cat %q)\n  weir doctor\n",
		path.Join(o.ConfigDir, "weir.yaml"), strings.Join(urls, ","), filepath.Join(dir, "ca.pem"), filepath.Join(dir, "admin.token"))
}
