package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// natsFlags are the flags for the credentials of an external NATS server. Secrets come from a file or the environment,
// because other users of the machine can see a command line.
func (a *app) natsFlags(cmd *cobra.Command, l *NATSLogin) {
	f := cmd.Flags()
	l.Text = strings.TrimSpace(a.env.Getenv("WEIR_NATS_LOGIN"))
	f.StringVar(&l.File, "nats-creds", a.env.Getenv("WEIR_NATS_CREDS"), "credentials file for an external NATS server: a .creds file, an NKey seed, or one line with USER:PASSWORD or a token "+
		"(or WEIR_NATS_CREDS; or put that line in WEIR_NATS_LOGIN)")
	f.StringVar(&l.TLS.CA, "nats-ca", a.env.Getenv("WEIR_NATS_CA"), "PEM file of CA certificates to trust for NATS instead of the system's (or WEIR_NATS_CA)")
	f.StringVar(&l.TLS.Cert, "nats-cert", a.env.Getenv("WEIR_NATS_CERT"), "PEM file of the client certificate for NATS (or WEIR_NATS_CERT)")
	f.StringVar(&l.TLS.Key, "nats-key", a.env.Getenv("WEIR_NATS_KEY"), "PEM file of the private key of --nats-cert (or WEIR_NATS_KEY)")
}

// checkNATS rejects credentials that would not be used, and warns about credentials on the command line.
func (a *app) checkNATS(cmd *cobra.Command, address string, joins bool) error {
	if address == "" && !joins && cmd.Flags().Changed("nats-creds") {
		return usageError(errors.New("--nats-creds requires --nats"), "specify the external NATS server with --nats nats://HOST:PORT")
	}
	if strings.Contains(address, "@") {
		fmt.Fprintf(a.env.Stderr, "%s --nats contains credentials, which other users of this machine can see in the process list; use --nats-creds FILE or "+
			"WEIR_NATS_LOGIN instead\n", a.errs().yellow("warning:"))
	}
	return nil
}
