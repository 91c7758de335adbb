package server

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bloburl"
	"github.com/weirstream/weir/platform/store/blob/tierblob"
	"github.com/weirstream/weir/platform/topics/checkpointlog"
)

const shutdownFoldTimeout = 5 * time.Second

// openCheckpointLog adds the checkpoint log to a remote store. It sends no request. readOnly can be nil.
func (s *objectStore) openCheckpointLog(client *natsClient, clusterID func() string, readOnly func() error) error {
	if !bloburl.Remote(s.url) {
		return nil
	}
	log, err := checkpointlog.New(checkpointlog.Options{
		Conn: client.conn, Disk: client.disk, Cluster: clusterID, Strict: s.options.Durability == Strict, SyncsAlways: client.syncsAlways,
		ReadOnly: readOnly,
	})
	if err != nil {
		return fmt.Errorf("cannot open the checkpoint log: %w", err)
	}
	s.tier = tierblob.New(s.blobs, log)
	s.blobs = s.tier
	return nil
}

// foldCheckpoints copies the last checkpoints from an external NATS to the bucket at a shutdown, so that a copy of the data
// directory and the bucket is complete.
func (c *controllerRole) foldCheckpoints() {
	if c.objects.tier == nil || c.broker.embedded != nil || !c.raft.Leads() || c.ownership.foreignStore() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownFoldTimeout)
	defer cancel()
	if err := c.services.scheduler.FoldAll(ctx); err != nil {
		c.log().Warn("some checkpoints remain only in the checkpoint log, so a copy of the data directory cannot restore them", "error", err)
	}
}

// checkCheckpointLog reports why a cluster with a bucket does not take checkpoints on demand.
func (s *objectStore) checkCheckpointLog() rpc.Check {
	return rpc.Check{Name: "checkpoint log", Do: func(context.Context) ([]rpc.Finding, error) {
		finding := rpc.Finding{Severity: rpc.OK, Text: "checkpoints do not wait for the bucket"}
		switch err := s.tier.Err(); {
		case err != nil:
			finding = rpc.Finding{Severity: rpc.Warning, Text: err.Error(), Hint: fmt.Sprintf("fix this error to avoid delaying exactly-once output by up to %s", remoteInterval)}
		case !s.tier.Available():
			finding.Text = "the checkpoint log is not used until a pipeline is applied and all processes support it"
		}
		return []rpc.Finding{finding}, nil
	}}
}

// uncachedBlobs returns a store that reads every object from where it is stored.
func (s *objectStore) uncachedBlobs() blob.Store {
	if s.tier == nil {
		return s.store
	}
	return tierblob.New(s.store, s.tier.Log())
}
