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

// broker is the part of a controller that runs the embedded NATS server, or else checks the external one.
type broker struct {
	*node
	raft      *raftNode
	nats      *natsClient
	embedded  *embednats.Server // nil with --nats
	fullDisks fullDisks
}

// open connects to the external NATS server, or starts the embedded one.
func (b *broker) open(ctx context.Context) error {
	if b.options.NATSURL != "" {
		return b.nats.use(b.nats.connectNATS(b.options.NATSURL, "weir"))
	}
	return b.startNATS(ctx)
}

// clustersNATS reports whether the embedded NATS server is one of a cluster.
func (o *Options) clustersNATS() bool { return len(o.NATSPeers) > 0 || o.NATSClusterListen != "" }

// singleNATS reports whether this process runs the only NATS server.
func (b *broker) singleNATS() bool { return b.embedded != nil && !b.options.clustersNATS() }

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
func (b *broker) startNATS(ctx context.Context) (err error) {
	o := embednats.Options{
		DataDir: filepath.Join(b.options.DataDir, "nats"), Name: b.options.NodeID, AcknowledgeEarly: b.options.Durability == Interval, Memory: b.memory,
		Listen: b.options.NATSListen, RequireTokens: b.options.natsRequiresTokens(), MaxStoreBytes: b.options.LogBytes, Log: b.options.Log.With("part", "nats"),
		UseJournal: func() bool { return b.raft.opened.Load() },
	}
	if !b.gated {
		o.IsOwner = localuser.IsOwner
	} else if o.RequireTokens && b.tls != nil {
		if o.TLS, err = b.tls.ServerConfig("nats"); err != nil {
			return err
		}
	}
	if b.options.clustersNATS() {
		if o.Cluster, err = b.natsCluster(o.DataDir); err != nil {
			return err
		}
	}
	if b.embedded, err = embednats.Start(ctx, o); err != nil {
		return err
	}
	b.shutdown.do(stepEmbeddedNATS, b.embedded.Close)
	b.nats.embedded, b.nats.url = true, b.embedded.URL
	return b.nats.use(b.embedded.Connect("weir"))
}

func (b *broker) natsCluster(dir string) (*embednats.Cluster, error) {
	if _, err := os.Stat(filepath.Join(b.options.DataDir, raftFolder)); err == nil && !embednats.IsClusterMember(dir) {
		return nil, fmt.Errorf("%s contains a catalog but has not joined a NATS cluster; use --nats-peers with an empty data directory, and move "+
			"an existing installation with weir backup", b.options.DataDir)
	}
	// NATS has one configuration for both directions, so the CAs that verify a dialed server are not reloaded.
	config, err := b.trust.ServerConfig(routeProtocol)
	if err != nil {
		return nil, err
	}
	config.RootCAs = b.trust.ClientConfig().RootCAs
	config.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return b.trust.ClientConfig().GetClientCertificate(r)
	}
	return &embednats.Cluster{Listen: b.options.NATSClusterListen, Peers: b.options.NATSPeers, TLS: config, CatalogEnd: b.raft.catalogEnd}, nil
}

// workerNATSURL returns the NATS URL for workers. It is empty if they connect through a controller's API port.
func (b *broker) workerNATSURL() string {
	if b.options.natsRequiresTokens() || b.options.clustersNATS() {
		return ""
	}
	return b.nats.url()
}

// followCatalogInNATS keeps the mappings and permissions of the embedded NATS server current until ctx is canceled.
func (b *broker) followCatalogInNATS(ctx context.Context) {
	if !b.options.natsRequiresTokens() && !b.options.clustersNATS() {
		return
	}
	view := b.raft.View()
	b.configureNATS(view)
	b.tasks.Go(func() {
		relevant := func(c catalog.Change) bool { return c.Kind == catalog.KindTopic || c.Kind == catalog.KindToken }
		for update := range b.raft.Watch(ctx, view.Revision) {
			if update.Resync || slices.ContainsFunc(update.Changes, relevant) {
				b.configureNATS(update.State)
			}
		}
	})
}

func (b *broker) configureNATS(view *catalog.State) {
	if b.options.clustersNATS() { // the topic service changes only the leader's server
		mappings := map[string]string{}
		for t := range view.Topics("") {
			if topic := topics.Convert(t); topic.Sharded() {
				mappings[topic.Mapping().Source] = topic.Mapping().Destination
			}
		}
		if err := b.embedded.SetMappings(mappings); err != nil {
			b.log().Error("NATS clients of this server cannot publish to some topics", "error", err)
		}
	}
	if b.options.natsRequiresTokens() {
		b.embedded.SetAuthorizer(b.authorizeNATS)
	}
}

// natsSpace is what topics take of the embedded server's disk, and may take.
func (b *broker) natsSpace() (used, limit int64) {
	if b.embedded == nil {
		return 0, 0
	}
	return b.embedded.Space()
}
