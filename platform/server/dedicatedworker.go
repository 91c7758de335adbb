package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/httpblob"
)

// dedicatedWorker is the role of a worker that is not a controller. It can also be a gateway.
type dedicatedWorker struct {
	*node
	cluster *remoteCluster
	worker  *workerRole
}

// open connects to the storage that the controllers name, and returns an executor that has not started.
func (d *dedicatedWorker) open(parent context.Context) (*executor, error) {
	ctx, cancel := context.WithTimeout(parent, startLimit)
	defer cancel()
	if err := d.cluster.ask(ctx); err != nil {
		return nil, err
	}
	client, objects := newNATSClient(d.node), &objectStore{node: d.node, url: d.cluster.about.BlobURL}
	client.syncsAlways = client.syncsAlways || d.cluster.about.Strict
	e := &executor{node: d.node, cluster: d.cluster, nats: client, objects: objects}
	if err := concurrently(func() error { return d.openNATS(client) }, func() error { return d.openObjects(ctx, objects) }, e.openSandbox); err != nil {
		return nil, err
	}
	objects.holdArchives(client)
	return e, objects.openCheckpointLog(client, d.cluster.id, nil)
}

func (d *dedicatedWorker) openNATS(client *natsClient) error {
	if d.options.NATSURL == "" {
		return client.use(d.cluster.reachNATS())
	}
	return client.use(client.connectNATS(d.options.NATSURL, "weir"))
}

// openObjects opens the object store directly if it can, and otherwise through the controllers.
func (d *dedicatedWorker) openObjects(ctx context.Context, s *objectStore) error {
	proxy := httpblob.Open(func() string { return d.cluster.URL() + blobsPath }, d.cluster.http)
	if d.cluster.reachesStore() {
		if err := s.open(ctx); err != nil {
			return err
		}
		if s.bucket != nil {
			return s.openCache(&nearManifests{s.store, proxy})
		}
		return s.openCache(s.store)
	}
	if _, err := proxy.Stat(ctx, "weir-probe/none"); !errors.Is(err, blob.ErrNotFound) {
		return fmt.Errorf("cannot access the object store %s, either locally or through the controllers: %w; check that the controllers run the same "+
			"version, or use a shared object store with --blob", shownURL(s.url), err)
	}
	d.log().Info("the object store's directory is not on this machine; accessing it through the controllers", "store", shownURL(s.url))
	s.use(proxy, true)
	return s.openCache(s.store)
}

func (d *dedicatedWorker) addRoutes(mux *rpc.Router) error {
	e := d.worker.exec
	e.addDiagnosticRoutes(mux, d.worker.profileFunctions, func(*http.Request) []rpc.Check {
		if !d.cluster.reachesStore() {
			return nil
		}
		return []rpc.Check{e.objects.checkAccess()}
	})
	if d.options.has(RoleGateway) {
		d.cluster.addProxyRoutes(mux)
	}
	d.cluster.addStatusRoutes(mux, d.snapshot)
	return nil
}

func (*dedicatedWorker) ready() error                 { return nil }
func (d *dedicatedWorker) snapshot() metrics.Snapshot { return d.worker.snapshot() }
func (d *dedicatedWorker) natsURL() string            { return d.options.NATSURL }
