package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/tools/kubernetes"
	"github.com/weirstream/weir/platform/tools/provision"
)

// kubernetesAPI holds the flags that select a Kubernetes API server.
type kubernetesAPI struct{ url, tokenFile, caFile string }

func (k *kubernetesAPI) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&k.url, "api", "", "URL of the Kubernetes API server (default: the in-cluster API server)")
	f.StringVar(&k.tokenFile, "api-token-file", "", "file that contains a bearer token for the API server")
	f.StringVar(&k.caFile, "api-ca", "", "PEM file of the API server's CA certificates")
}

func (k *kubernetesAPI) connect() (*kubernetes.API, error) {
	api, err := kubernetes.InCluster()
	if k.url != "" {
		var pem []byte
		if k.caFile != "" {
			if pem, err = os.ReadFile(k.caFile); err != nil {
				return nil, usageError(fmt.Errorf("--api-ca: %w", err), "specify a PEM file")
			}
		}
		api, err = kubernetes.NewAPI(k.url, k.tokenFile, pem)
	}
	if err != nil {
		return nil, usageError(err, "specify the API server with --api; kubectl proxy serves it at http://127.0.0.1:8001")
	}
	return api, nil
}

func (a *app) kubernetesCommand() *cobra.Command {
	var api kubernetesAPI
	var workers, instance string
	var mappings []string
	var resources bool
	var scaler provision.Scaler
	cmd := &cobra.Command{
		Use: "kubernetes", Short: "Run the Kubernetes operator for pipelines, topics and worker autoscaling",
		Long: `Run the Kubernetes operator until it is stopped. The operator reconciles Pipeline and
Topic resources: it creates, updates and deletes the pipelines and topics that these
resources own. With --workers, it also scales the specified Deployment to provide the
slots that running pipelines require.

The Helm chart runs this command in a pod. Outside a cluster, set --api to the address
of kubectl proxy, or to the API server with --api-token-file and --api-ca.`,
		Example: "  weir kubernetes --api http://127.0.0.1:8001 --namespaces team-a=team-a,ops=*\n" +
			"  weir kubernetes --workers weir/weir-workers --min-workers 1 --max-workers 20 --slots 8",
		Args: noSuchCommand,
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) (err error) {
			k := kubernetes.Reconciler{
				Pipelines: c.pipelines, Topics: c.topics, System: c.system, Instance: instance, IgnoreResources: !resources,
				Log: slog.New(slog.NewTextHandler(a.env.Stderr, nil)),
			}
			if k.Namespaces, err = kubernetes.ParseNamespaces(mappings); err != nil {
				return usageError(fmt.Errorf("--namespaces: %w", err), "use a list such as team-a=team-a,ops=*")
			}
			if k.API, err = api.connect(); err != nil {
				return err
			}
			if workers != "" {
				namespace, name, ok := strings.Cut(workers, "/")
				if !ok {
					return usageError(errors.New("--workers requires NAMESPACE/DEPLOYMENT"), "see: weir kubernetes --help")
				}
				if err := checkScaler(cmd, &scaler); err != nil {
					return err
				}
				scaler.Provider, scaler.Log = kubernetes.Deployment{API: k.API, Namespace: namespace, Name: name, Workers: c.workers}, k.Log
				k.Workers = &scaler
			}
			return k.Run(cmd.Context())
		}),
	}
	api.addFlags(cmd)
	f := cmd.Flags()
	f.BoolVar(&resources, "resources", true, "reconcile Pipeline and Topic resources")
	f.StringVar(&instance, "instance", "", "name under which this operator claims resources (default: the ID of the Weir cluster)")
	f.StringSliceVar(&mappings, "namespaces", nil, "comma-separated KUBERNETES=WEIR pairs: the namespaces to manage, and the Weir namespace that each deploys to; * means any (default: *=*)")
	f.StringVar(&workers, "workers", "", "worker Deployment to autoscale, as NAMESPACE/DEPLOYMENT")
	scalerFlags(cmd, &scaler, 1)
	cmd.AddCommand(a.kubernetesInitSecrets())
	return cmd
}

func (a *app) kubernetesInitSecrets() *cobra.Command {
	var api kubernetesAPI
	var secrets kubernetes.Secrets
	cmd := &cobra.Command{
		Use: "init-secrets NAMESPACE", Short: "Fill the empty Secrets of a Helm release with random values",
		Long: `Generate the API tokens, the encryption key, the NATS password and the TLS certificates
of a Helm release in a Kubernetes namespace. The Secrets must exist, and existing values
are never replaced. The chart runs this command in a Job if it is rendered with helm
template.`,
		Example: "  weir kubernetes init-secrets streams --tokens-secret weir-tokens --key-secret weir-key",
		Args:    names("NAMESPACE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			server, err := api.connect()
			if err != nil {
				return err
			}
			secrets.Namespace = args[0]
			filled, err := secrets.Initialize(cmd.Context(), server)
			for _, name := range filled {
				a.confirm("generated the values of Secret %s", name)
			}
			return err
		},
	}
	api.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&secrets.Tokens, "tokens-secret", "", "name of the Secret for the API tokens")
	f.StringVar(&secrets.Key, "key-secret", "", "name of the Secret for the encryption key")
	f.StringVar(&secrets.NATS, "nats-secret", "", "name of the Secret for the NATS password")
	f.StringVar(&secrets.TLS, "tls-secret", "", "name of the Secret for the TLS certificate, its key and its CA certificate")
	f.StringSliceVar(&secrets.TLSHosts, "tls-hosts", nil, "comma-separated host names and IP addresses of the certificate")
	f.StringVar(&secrets.NATSTLS, "nats-tls-secret", "", "name of the Secret for the TLS certificate of NATS")
	f.StringSliceVar(&secrets.NATSHosts, "nats-tls-hosts", nil, "comma-separated host names of that certificate")
	cmd.MarkFlagsRequiredTogether("tls-secret", "tls-hosts")
	cmd.MarkFlagsRequiredTogether("nats-tls-secret", "nats-tls-hosts")
	return cmd
}
