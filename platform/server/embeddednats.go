package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// routeProtocol is the ALPN name of connections between embedded NATS servers.
const routeProtocol = "weir-nats-route"

// clustersNATS reports whether the embedded NATS server is one of a cluster.
func (o *Options) clustersNATS() bool { return len(o.NATSPeers) > 0 || o.NATSClusterListen != "" }

// singleNATS reports whether this process runs the only NATS server.
func (s *process) singleNATS() bool { return s.nats != nil && !s.options.clustersNATS() }

func (o *Options) checkNATSCluster() error {
	switch {
	case !o.clustersNATS():
		return nil
	case len(o.NATSPeers) == 0 || o.NATSClusterListen == "":
		return errors.New("--nats-peers and --nats-cluster-listen must be specified together")
	case o.NATSURL != "":
		return errors.New("--nats-peers clusters the embedded NATS server, and cannot be used with --nats")
	case !o.has(RoleController) || len(o.RaftPeers) != embednats.ClusterSize:
		return errors.New("--nats-peers requires the controller role and three controllers in --peers; for other sizes, use an external NATS cluster")
	case o.BlobURL == "":
		return errors.New("--nats-peers requires a shared object store: specify --blob")
	case o.TLS.Cert == "" || cmp.Or(o.Trust, o.TLS.CA) == "":
		return errors.New("--nats-peers requires --tls-cert, --tls-key and --tls-ca; weir cluster init creates these files")
	}
	return nil
}

// natsRequiresTokens reports whether this process has a NATS port that authenticates its clients.
func (o *Options) natsRequiresTokens() bool {
	return o.NATSListen != "" && o.NATSURL == "" && o.has(RoleController) && o.Auth != auth.ModeOff
}

func (o *Options) checkNATSAuth() error {
	if !o.natsRequiresTokens() {
		return nil
	}
	port := o.protection()
	port.Flag, port.Listen = "--nats-listen", o.NATSListen
	_, err := port.Decide()
	return err
}

// startNATS starts the embedded NATS server, and connects to it.
func (s *process) startNATS(ctx context.Context) (err error) {
	o := embednats.Options{
		DataDir: filepath.Join(s.options.DataDir, "nats"), Name: s.options.NodeID, AcknowledgeEarly: s.options.Durability == Interval, Memory: s.memory,
		Listen: s.options.NATSListen, RequireTokens: s.options.natsRequiresTokens(), MaxStoreBytes: s.options.LogBytes, Log: s.options.Log.With("part", "nats"),
		UseJournal: func() bool { return s.opened.Load() },
	}
	if !s.gated {
		o.IsOwner = localuser.IsOwner
	} else if o.RequireTokens && s.tls != nil {
		if o.TLS, err = s.tls.ServerConfig("nats"); err != nil {
			return err
		}
	}
	if s.options.clustersNATS() {
		if o.Cluster, err = s.natsCluster(o.DataDir); err != nil {
			return err
		}
	}
	if s.nats, err = embednats.Start(ctx, o); err != nil {
		return err
	}
	s.conn, err = s.nats.Connect("weir")
	return err
}

func (s *process) natsCluster(dir string) (*embednats.Cluster, error) {
	if _, err := os.Stat(filepath.Join(s.options.DataDir, raftFolder)); err == nil && !embednats.IsClusterMember(dir) {
		return nil, fmt.Errorf("%s contains a catalog but has not joined a NATS cluster; use --nats-peers with an empty data directory, and move "+
			"an existing installation with weir backup", s.options.DataDir)
	}
	// NATS has one configuration for both directions, so the CAs that verify a dialed server are not reloaded.
	config, err := s.trust.ServerConfig(routeProtocol)
	if err != nil {
		return nil, err
	}
	config.RootCAs = s.trust.ClientConfig().RootCAs
	config.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return s.trust.ClientConfig().GetClientCertificate(r)
	}
	return &embednats.Cluster{Listen: s.options.NATSClusterListen, Peers: s.options.NATSPeers, TLS: config, CatalogEnd: s.catalogEnd}, nil
}

func (s *process) catalogEnd() (end embednats.LogEnd, open bool) {
	if open = s.opened.Load(); open {
		end.Term, end.Index = s.node.LogEnd()
	}
	return end, open
}

// workerNATSURL returns the NATS URL for workers. It is empty if they connect through a controller's API port.
func (s *process) workerNATSURL() string {
	if s.options.natsRequiresTokens() || s.options.clustersNATS() {
		return ""
	}
	return s.NATSURL()
}

// followCatalogInNATS keeps the mappings and permissions of the embedded NATS server current until ctx is canceled.
func (s *process) followCatalogInNATS(ctx context.Context) {
	if !s.options.natsRequiresTokens() && !s.options.clustersNATS() {
		return
	}
	view := s.node.View()
	s.configureNATS(view)
	s.tasks.Go(func() {
		relevant := func(c catalog.Change) bool { return c.Kind == catalog.KindTopic || c.Kind == catalog.KindToken }
		for update := range s.node.Watch(ctx, view.Revision) {
			if update.Resync || slices.ContainsFunc(update.Changes, relevant) {
				s.configureNATS(update.State)
			}
		}
	})
}

func (s *process) configureNATS(view *catalog.State) {
	if s.options.clustersNATS() { // the topic service changes only the leader's server
		mappings := map[string]string{}
		for t := range view.Topics("") {
			if topic := topics.Convert(t); topic.Sharded() {
				mappings[topic.Mapping().Source] = topic.Mapping().Destination
			}
		}
		if err := s.nats.SetMappings(mappings); err != nil {
			s.log().Error("NATS clients of this server cannot publish to some topics", "error", err)
		}
	}
	if s.options.natsRequiresTokens() {
		s.nats.SetAuthorizer(s.authorizeNATS)
	}
}
