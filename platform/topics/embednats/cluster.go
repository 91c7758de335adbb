package embednats

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
)

// ClusterSize is the number of servers in a cluster. Each stores a replica of every stream.
const ClusterSize = 3

const (
	clusterName = "weir"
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

// Peers returns the number of other servers that are connected.
func (s *Server) Peers() int { return s.launcher.get().NumRemotes() }

// hasMetadata reports whether JetStream has a leader, and this server has applied its stream definitions.
func (s *Server) hasMetadata() bool {
	return s.launcher.get().JetStreamIsCurrent() && s.launcher.get().Healthz(&server.HealthzOptions{JSMetaOnly: true}).Error == ""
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
