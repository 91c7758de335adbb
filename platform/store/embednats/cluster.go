package embednats

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/durable"
)

// ClusterSize is the number of servers in a cluster. Each stores a replica of every stream.
const ClusterSize = 3

const (
	clusterName = "weir"
	// memberFile contains the name under which the directory has joined a cluster.
	memberFile = "cluster-member"
	// handshakeTimeout applies to TLS and to authentication. The default of NATS is too short for a busy machine.
	handshakeTimeout = 10 * time.Second
	// electionWait is how long Start waits for a JetStream leader. An election takes up to nine seconds.
	electionWait = 20 * time.Second
)

// Cluster makes a server one of ClusterSize. See ADR 184.
type Cluster struct {
	// Listen is the host:port for the other servers, and Peers are the addresses of all servers, including this one.
	Listen string
	Peers  []string
	// TLS is used both to accept and to dial connections, and must require client certificates.
	TLS *tls.Config
	// CatalogEnd returns the end of the catalog's Raft log, which is on the same disk, or false until that log is open.
	CatalogEnd func() (LogEnd, bool)
}

func (c *Cluster) validate() error {
	if c.TLS == nil {
		return errors.New("embedded NATS server: a cluster requires mutual TLS")
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(c.Peers))); len(distinct) != ClusterSize || len(c.Peers) != ClusterSize {
		return fmt.Errorf("embedded NATS server: a cluster requires %d different peers, got %q", ClusterSize, c.Peers)
	}
	for _, address := range append([]string{c.Listen}, c.Peers...) {
		if _, port, err := hostPort(address); err != nil || port == server.RANDOM_PORT {
			return fmt.Errorf("embedded NATS server: invalid cluster address %q: expected HOST:PORT", address)
		}
	}
	return nil
}

func (c *Cluster) configure(opts *server.Options) {
	opts.Cluster = server.ClusterOpts{
		Name: clusterName, TLSConfig: c.TLS, TLSTimeout: handshakeTimeout.Seconds(), PingInterval: pingEvery, MaxPingsOut: pingsOut,
		NoAdvertise: true, // clients would receive IP addresses that the certificates may not list
	}
	opts.Cluster.Host, opts.Cluster.Port, _ = hostPort(c.Listen)
	if slices.Contains(c.Peers, c.Listen) {
		opts.Cluster.Advertise = c.Listen
	}
	for _, peer := range c.Peers {
		opts.Routes = append(opts.Routes, &url.URL{Scheme: "nats-route", Host: peer})
	}
	// NATS opens its routes only after a client port of its own, which must admit nobody.
	opts.DontListen, opts.Host, opts.Port = false, "127.0.0.1", server.RANDOM_PORT
	opts.CustomClientAuthentication = &tokenAuth{port: &clientPort{}}
}

// IsClusterMember reports whether a data directory has joined a cluster.
func IsClusterMember(dataDir string) bool {
	_, err := os.Stat(filepath.Join(dataDir, memberFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// ensureMembership joins the cluster with an empty directory, and rejects a directory that was written in another mode.
// JetStream would delete the streams of a single server, or change one replica without the others.
func ensureMembership(ctx context.Context, o Options) error {
	path := filepath.Join(o.DataDir, memberFile)
	name, err := os.ReadFile(path)
	switch {
	case err == nil && (o.Cluster == nil || string(name) != o.Name):
		return fmt.Errorf("%s belongs to server %q of a NATS cluster; start it with that --node-id and with --nats-peers, or correct the node ID in %s", o.DataDir, name, path)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case o.Cluster == nil:
		return nil
	}
	if _, err := os.Stat(filepath.Join(o.DataDir, "jetstream")); err == nil {
		return fmt.Errorf("%s contains the streams of a single server, which cannot join a cluster; use an empty data directory", o.DataDir)
	}
	if err := awaitAdmission(ctx, o); err != nil {
		return fmt.Errorf("cannot join the NATS cluster: %w", err)
	}
	if err := durable.MkdirAll(o.DataDir, 0o750); err != nil {
		return err
	}
	return durable.Replace(path, strings.NewReader(o.Name), 0o600)
}

// hasMetadata reports whether JetStream has a leader, and this server has applied its stream definitions.
func (s *Server) hasMetadata() bool {
	return s.server.JetStreamIsCurrent() && s.server.Healthz(&server.HealthzOptions{JSMetaOnly: true}).Error == ""
}

// awaitElection waits for JetStream, but does not fail without it, so that the API remains available for a diagnosis.
func (s *Server) awaitElection(ctx context.Context, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, electionWait)
	defer cancel()
	for !s.hasMetadata() || s.raftGroups()[metaGroup].Size < ClusterSize {
		if !backoff.Sleep(ctx, readyStep) {
			log.Warn("the NATS cluster has no leader yet; topics are unavailable until two servers are connected")
			return
		}
	}
}
