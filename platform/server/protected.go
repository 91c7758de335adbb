package server

import (
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/kerberos"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
)

// authenticated reports whether this process belongs to a cluster that requires tokens. A worker's own port may be
// open on loopback even then.
func (n *node) authenticated() bool { return n.gated || n.options.Token != "" }

// protected returns the resources that no pipeline or query may access, or nil without authentication.
func (e *executor) protected() *allowlist.Protected {
	if !e.authenticated() {
		return nil
	}
	o, identity := &e.options, kerberos.ProcessIdentity(os.Getenv)
	paths := []string{
		o.DataDir, o.blobDir(), o.SecretsKeyFile, o.FirstTokens, o.SignIn.SecretFile,
		o.TLS.Cert, o.TLS.Key, o.NATSLogin.File, o.NATSLogin.Cert, o.NATSLogin.Key,
		identity.KeytabFile, identity.CacheFile, kerberos.ConfigFile(os.Getenv),
		localuser.Dir(),
		"/proc", // exposes the environment and memory of this process
	}
	paths = append(paths, cloudCredentialFiles()...)
	if dir, ok := strings.CutPrefix(e.objects.url, folderScheme); ok {
		paths = append(paths, dir)
	}
	return &allowlist.Protected{Paths: paths, Addresses: e.internalAddresses}
}

// cloudCredentialFiles returns the paths from which the AWS, Google Cloud and Azure libraries read credentials.
func cloudCredentialFiles() (paths []string) {
	for _, variable := range []string{
		"AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
		"GOOGLE_APPLICATION_CREDENTIALS", "AZURE_FEDERATED_TOKEN_FILE", "AZURE_CLIENT_CERTIFICATE_PATH",
	} {
		paths = append(paths, os.Getenv(variable))
	}
	if home, err := os.UserHomeDir(); err == nil {
		paths = append(paths, filepath.Join(home, ".aws"), filepath.Join(home, ".config", "gcloud"), filepath.Join(home, ".azure"))
	}
	return paths
}

// internalAddresses returns the addresses of the cluster's NATS servers and Raft ports.
func (e *executor) internalAddresses() []string {
	addresses := append([]string{e.options.RaftListen}, e.options.NATSPeers...)
	if urls := e.nats.url(); urls != "" {
		servers := strings.Split(urls, ",")
		if !e.nats.embedded {
			servers = append(servers, e.nats.conn.DiscoveredServers()...)
			addresses = append(addresses, e.nats.conn.ConnectedAddr())
		}
		for _, server := range servers {
			addresses = append(addresses, natsAddress(server))
		}
	}
	return append(addresses, e.cluster.raftAddresses()...)
}

// natsAddress returns the host:port of a NATS server URL, whose scheme and port are optional.
func natsAddress(server string) string {
	if server = strings.TrimSpace(server); !strings.Contains(server, "://") {
		server = "nats://" + server
	}
	u, err := url.Parse(server)
	if err != nil {
		return ""
	}
	if u.Port() == "" {
		return net.JoinHostPort(u.Hostname(), strconv.Itoa(nats.DefaultPort))
	}
	return u.Host
}
