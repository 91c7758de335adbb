package cli

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// errNotBuiltIn refuses a command whose function the program was built without.
func errNotBuiltIn(cmd *cobra.Command) error {
	return fail(ExitFailure, fmt.Errorf("command %q is not available in this build of weir", cmd.Name()), "use a full build of weir; to create one, run: go tool task build")
}

func (a *app) serverCommand() *cobra.Command {
	o := ServerOptions{Log: a.env.Stderr}
	durability, mode, oidcSecret := "", "", ""
	cmd := &cobra.Command{
		Use:   "server --data-dir DIR",
		Short: "Run a Weir server",
		Long: `Run a Weir server. By default, one process provides the API, the web console, an
embedded NATS server, a controller and a worker. All data is stored in --data-dir,
which only one server can use at a time. The server prints "weir is ready at URL" to
standard output when it is ready to accept requests, and logs to standard error.

Shutdown: SIGINT (Ctrl-C) or SIGTERM shuts the server down gracefully. Even after
SIGKILL, no acknowledged data is lost. In both cases, pipelines resume from their
latest checkpoints at the next start. To avoid reprocessing any records, run weir
pipeline stop first.

Roles: use --role to run only some of the roles. A controller stores the catalog,
schedules jobs and serves the API. A gateway forwards API calls to the controllers in
--join. A worker runs tasks; use weir worker to add more workers. A server that is a
worker but not a controller hands over its tasks to other workers before it shuts
down.

Durability: a record is synced to disk before it is acknowledged. With --durability
interval, acknowledgements do not wait, and a power failure can lose those of the last
100 ms (or of two syncs on a slow disk). In both cases, pipelines continue with
exactly-once results. An external NATS server has its own durability settings.

Authentication: by default, the server's own user has full access on loopback, and
other users need a token (see weir token). On any other address, --auth on is required,
and the clients of all ports need a token. The initial admin token is then written to
admin.token in the data directory. On the Raft port, controllers authenticate each
other with certificates (--raft-tls) or with the key in --secrets-key-file.`,
		Example: `  weir server --data-dir ./weir-data
  weir server --data-dir /var/lib/weir --listen 127.0.0.1:7070
  weir server --data-dir ./weir-data --nats-listen 127.0.0.1:4222
  weir server --data-dir ./weir-data --postgres :7432
  weir server --data-dir ./weir-data --role controller,gateway
  weir server --data-dir /var/lib/weir --listen 0.0.0.0:7070 --auth on --tls-cert cert.pem --tls-key key.pem`,
		Args: names(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.env.Local.RunServer == nil {
				return errNotBuiltIn(cmd)
			}
			if err := settleCachePercent(cmd, &o.CachePercent); err != nil {
				return err
			}
			switch o.Durability = Durability(durability); o.Durability {
			case "", Interval, Strict:
			default:
				return usageError(fmt.Errorf("unknown durability %q", durability), "use --durability interval or --durability strict")
			}
			if o.DataDir == "" {
				return usageError(errors.New("--data-dir is required"), "specify a directory, such as: weir server --data-dir ./weir-data")
			}
			if err := peersOf(&o); err != nil {
				return err
			}
			o.Auth = auth.Mode(mode)
			if _, err := (auth.Protection{Listen: o.Listen, Mode: o.Auth, TLS: o.TLS.Cert != "", PlainHTTP: o.PlainHTTP}).Decide(); err != nil {
				return explain(err).as(ExitUsage)
			}
			for _, port := range []struct{ flag, address string }{{"--nats-listen", o.NATSListen}, {"--raft-listen", o.RaftListen}} {
				if auth.Exposed(port.address) && o.Auth == auth.ModeOff && (port.flag == "--nats-listen" || o.TLS.CA == "" && !o.RaftTLS) {
					fmt.Fprintf(a.env.Stderr, "%s %s %s is exposed to the network without authentication, so anyone who can reach it has full access; use a loopback "+
						"address or a private network\n",
						a.errs().yellow("warning:"), port.flag, port.address)
				}
			}
			if err := a.checkNATS(cmd, o.NATSURL, len(o.Join) > 0); err != nil {
				return err
			}
			if err := readSecret(oidcSecret, &o.SignIn.Secret); err != nil {
				return err
			}
			o.SignIn.SecretFile = oidcSecret
			o.Trust, o.Token = a.tls.CA, a.bearerToken()
			a.leave(cmd.Context(), &o.Leaving)
			o.Ready = func(url string) {
				fmt.Fprintf(a.env.Stdout, "weir is ready at %s\n", url)
			}
			return asked(cmd.Context(), a.env.Local.RunServer(cmd.Context(), o))
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.DataDir, "data-dir", "", "directory for all persistent data (required)")
	f.StringVar(&o.Listen, "listen", "127.0.0.1:7070", "listen address of the API and the console; port 0 selects a free port")
	f.StringVar(&o.Postgres, "postgres", "", "listen address for PostgreSQL clients, which can query views and topics; :7432 uses the host of --listen (default: disabled)")
	f.StringVar(&mode, "auth", "", "on: every call requires a token; off: no authentication, allowed only on loopback (default: other users of this machine require a token)")
	f.StringVar(&o.TLS.Cert, "tls-cert", "", "PEM file of the server's certificate chain; enables TLS for the API")
	f.StringVar(&o.TLS.Key, "tls-key", "", "PEM file of the private key of --tls-cert")
	f.StringVar(&o.TLS.CA, "tls-client-ca", "", "PEM file of CA certificates; enables mutual TLS for all clients and other controllers")
	f.StringVar(&o.SecretsKey, "secrets-key-file", "", "file that contains the encryption key for secrets (32 bytes, base64); must be the same on all "+
		"controllers (default: secrets.key in the data directory, created on demand)")
	f.StringVar(&o.FirstTokens, "initial-tokens", "", "file of initial tokens for a new cluster, one \"ROLE TOKEN\" per line, including an admin token; a "+
		"token consists of \"weir_\", 9 lowercase letters, \"a_\", 51 lowercase letters and a final \"a\" (default: generate admin.token in the data directory)")
	f.BoolVar(&o.PlainHTTP, "plain-http", false, "allow a non-loopback address without TLS, for use behind a TLS-terminating proxy")
	f.StringVar(&durability, "durability", durability, "strict syncs topics before each acknowledgement, and interval every 100 ms (default strict, or interval with --nats)")
	f.StringVar(&o.NATSURL, "nats", "", "URL of an external NATS server (2.15 or later, with JetStream) to use instead of the embedded one")
	f.StringVar(&o.NATSDomain, "nats-domain", "", "JetStream domain that stores the topics, if it is behind a leaf node connection (default: that of the connected server)")
	f.BoolVar(&o.NATSSyncsAlways, "nats-sync-always", false, "declare that the external NATS servers sync every write to disk (sync_interval: always)")
	f.Var((*sizeFlag)(&o.LogBytes), "nats-max-bytes", "maximum disk space for all topics of the embedded NATS server, such as 200GiB (0: the free space minus 10% of the disk)")
	f.DurationVar(&o.SavepointInterval, "savepoint-interval", 0, "interval of scheduled savepoints for pipelines that do not set one (0: none)")
	f.DurationVar(&o.SavepointRetention, "savepoint-retention", 0, "retention of scheduled savepoints for pipelines that do not set one (default 24h)")
	f.DurationVar(&o.LetterAge, "dead-letter-age", 0, "retention period of new dead-letter topics (default unlimited)")
	f.Var((*sizeFlag)(&o.LetterBytes), "dead-letter-bytes", "maximum size of each new dead-letter topic, such as 1GiB, beyond which its oldest records are discarded (default unlimited)")
	a.natsFlags(cmd, &o.NATSLogin)
	f.StringVar(&o.NATSListen, "nats-listen", "", "listen address of the embedded NATS server for NATS clients (default: disabled)")
	f.StringVar(&o.NATSClusterListen, "nats-cluster-listen", "", "listen address for traffic between embedded NATS servers; required with --nats-peers")
	f.StringSliceVar(&o.NATSPeers, "nats-peers", nil, "comma-separated --nats-cluster-listen addresses of all three controllers, which then replicate topics and sync every write")
	f.StringVar(&o.BlobURL, "blob", "", "object store for state, modules and job graphs: s3://BUCKET/PREFIX?region=NAME, gs://, azblob://, hdfs:// or file:///DIR "+
		"(default: inside the data directory)")
	f.StringSliceVar(&o.Roles, "role", nil, "comma-separated roles of this process: controller, gateway, worker (default: all)")
	f.StringSliceVar(&o.Join, "join", nil, "controller URLs to join, if this server is not a controller")
	f.StringVar(&o.Advertise, "advertise", "", "HOST:PORT at which other processes reach this one (default: --listen)")
	f.StringVar(&o.NodeID, "node-id", "", "ID of this controller (default: node-1, or derived from its address in --peers)")
	f.StringVar(&o.RaftListen, "raft-listen", "", "listen address for Raft traffic between controllers; required with --peers")
	f.BoolVar(&o.RaftTLS, "raft-tls", false, "use mutual TLS for Raft with the CA certificates of --tls-ca, without requiring certificates from API clients")
	f.BoolVar(&o.AwaitJoin, "await-join", false, "start as a new controller and wait to be added with weir controller add")
	f.StringSliceVar(&o.RaftPeers, "peers", nil, "comma-separated Raft addresses (HOST:PORT or ID=HOST:PORT) of all three or five controllers, including "+
		"this one; use the same list on every controller")
	f.IntVar(&o.Slots, "slots", 0, "number of task slots on this server (0: derived from the memory limit and the CPUs, at least 64)")
	f.IntVar(&o.EagerMiB, "eager-restore", DefaultEagerMiB, "maximum size in MiB of operator state that is restored before a task starts; larger state is loaded on demand (0: always on demand)")
	f.DurationVar(&o.Memory.QueryTimeout, "query-timeout", defaultQueryTimeout, "time limit of each ad hoc query, except streaming queries (0: none)")
	memoryFlags(cmd, &o.Memory)
	f.IntVar(&o.StateMiB, "state-memory", 0, stateMemoryUsage)
	blobCacheFlags(cmd, &o.CacheMiB, &o.CachePercent)
	patienceFlag(cmd, &o.Leaving)
	cmd.Flags().BoolVar(&o.LocalReads, "local-reads", false, "answer lookups and subscriptions of views on this controller, instead of forwarding them to the leader")
	cmd.Flags().StringSliceVar(&o.CORSOrigins, "cors-origin", nil, "comma-separated origins of web pages that can use the plain HTTP API, such as https://app.example.com")
	shareCredentialsFlag(cmd, &o.ShareCredentials)
	signInFlags(cmd, &o.SignIn, &oidcSecret)
	a.pushFlags(cmd, &o.Pushing)
	f.StringVar(&o.LogLevel, "log-level", "info", "log level: debug, info, warn or error")
	f.StringVar(&o.LogFormat, "log-format", "text", "log format: text or json")
	must(cmd.MarkFlagDirname("data-dir"))
	a.settings(cmd, "WEIR_SERVER_")
	return cmd
}

func shareCredentialsFlag(cmd *cobra.Command, namespaces *[]string) {
	cmd.Flags().StringSliceVar(namespaces, "share-credentials", nil, "comma-separated namespaces whose connectors can use the AWS, Kerberos and HDFS identity of this "+
		"process (default: none with --auth on, otherwise those without allowlists)")
}

// peersOf gives controllers without an id one made from their address, and this
// one the address and id that it has among them.
func peersOf(o *ServerOptions) error {
	for i, p := range o.RaftPeers {
		id, address, named := strings.Cut(p, "=")
		if !named {
			id, address = "node-"+nodeName.ReplaceAllString(p, "-"), p
		}
		if _, _, err := net.SplitHostPort(address); err != nil || id == "" {
			return usageError(fmt.Errorf("invalid peer %q: expected HOST:PORT or ID=HOST:PORT", p), "list the --raft-listen address of every controller: --peers HOST:PORT,HOST:PORT,HOST:PORT")
		}
		o.RaftPeers[i] = id + "=" + address
		if !named && address == o.RaftListen && o.NodeID == "" {
			o.NodeID = id
		}
	}
	return nil
}

// nodeName matches what no name may have.
var nodeName = lazyregexp.New(`[^A-Za-z0-9_]+`)

// must reports a mistake in this package's own tables.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
