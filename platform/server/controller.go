package server

import (
	"context"

	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
	"github.com/weirstream/weir/platform/store/blob/wal"
)

// controllerRole stores the catalog, schedules pipelines and serves the API. Each of its components has fields only
// for those that precede it here. Calls in the other direction use clusterAccess, or the callbacks in a service's options.
type controllerRole struct {
	*node
	raft      *raftNode
	nats      *natsClient
	objects   *objectStore
	security  *security
	broker    *broker
	ownership *ownership
	peers     *clusterPeers
	exec      *executor
	services  *services
	gc        *garbageCollector
	sources   *sourceResources
	worker    localWorker

	logs      *logbook.Book    // of pipelines
	blobWAL   *wal.Log         // nil unless the object store is in the data directory
	served    *meterblob.Store // the object store as workers access it through the port; nil if it is remote
	apiRoutes rpc.Router       // the routes that the gate protects
}

// newController returns a controller whose components are not open yet.
func newController(n *node) *controllerRole {
	c := &controllerRole{
		node: n, raft: &raftNode{node: n}, nats: newNATSClient(n), objects: &objectStore{node: n, url: n.options.blobURL()},
		services: &services{}, worker: noWorker{}, logs: logbook.New(),
	}
	c.security = &security{node: n, raft: c.raft}
	c.broker = &broker{node: n, raft: c.raft, nats: c.nats}
	c.ownership = &ownership{node: n, raft: c.raft, nats: c.nats, objects: c.objects}
	c.peers = &clusterPeers{node: n, raft: c.raft}
	access := &localCluster{raft: c.raft, security: c.security, ownership: c.ownership, services: c.services}
	c.exec = &executor{node: n, cluster: access, nats: c.nats, objects: c.objects}
	c.gc = &garbageCollector{node: n, raft: c.raft, objects: c.objects, ownership: c.ownership, services: c.services}
	c.sources = &sourceResources{node: n, raft: c.raft, ownership: c.ownership, exec: c.exec, services: c.services}
	return c
}

// open opens everything that the controller stores, and waits until the controller is a member of its cluster.
func (c *controllerRole) open(ctx context.Context) error {
	if err := c.security.open(); err != nil {
		return err
	}
	if err := c.raft.dialPeers(); err != nil {
		return err
	}
	if c.options.clustersNATS() { // first, because its admission of an empty directory also protects the catalog
		if err := c.broker.startNATS(ctx); err != nil {
			return err
		}
	}
	if err := c.openStorage(ctx); err != nil {
		return err
	}
	c.acquireBlobWAL()
	c.objects.holdArchives(c.nats)
	c.raft.opened.Store(true)
	c.pipelineLines = c.addLine
	if err := c.ownership.openOrigin(); err != nil {
		return err
	}
	c.ownership.openOwner()
	if err := c.objects.openCheckpointLog(c.nats, c.raft.clusterID, c.ownership.checkSharedLog); err != nil {
		return err
	}
	if c.options.AwaitJoin {
		return c.raft.awaitJoin(ctx)
	}
	return nil
}

// openStorage concurrently opens NATS, the catalog, the object store and the sandbox, except those that are already open.
func (c *controllerRole) openStorage(parent context.Context) error {
	ctx, cancel := context.WithTimeout(parent, startLimit)
	defer cancel()
	if err := c.requireStreams(ctx); err != nil {
		return err
	}
	var steps []func() error
	if c.nats.conn == nil {
		steps = append(steps, func() error { return c.broker.open(parent) }) // embedded NATS may have to read large topics
	}
	if c.raft.Node == nil {
		steps = append(steps, func() error { return c.openCatalog(ctx) })
	}
	return concurrently(append(steps, func() error { return c.openObjects(ctx) }, c.exec.openSandbox)...)
}

// openCatalog opens the catalog, and replaces a damaged one if the other controllers have copies.
func (c *controllerRole) openCatalog(ctx context.Context) error {
	err := c.raft.open(ctx)
	if !c.mayReplaceCatalog(err) {
		return err
	}
	if err := c.retireCatalog(ctx, err); err != nil {
		return err
	}
	return c.raft.open(ctx)
}

func (c *controllerRole) openObjects(ctx context.Context) error {
	if err := c.objects.open(ctx); err != nil {
		return err
	}
	return c.objects.openCache(c.objects.store)
}

func (c *controllerRole) ready() error {
	if id, _ := c.raft.Leader(); id == "" {
		return errNoLeader
	}
	return nil
}

func (c *controllerRole) natsURL() string { return c.nats.url() }
