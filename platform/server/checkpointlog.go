package server

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bloburl"
	"github.com/weirstream/weir/platform/store/blob/tierblob"
	"github.com/weirstream/weir/platform/topics/checkpointlog"
)

const shutdownFoldTimeout = 5 * time.Second

// openCheckpointLog adds the checkpoint log to a remote store. It sends no request.
func (s *process) openCheckpointLog() error {
	if !bloburl.Remote(s.clusterBlobURL()) {
		return nil
	}
	log, err := checkpointlog.New(checkpointlog.Options{
		Conn: s.conn, Disk: s.logDisk, Cluster: s.cluster, Strict: s.options.Durability == Strict, SyncsAlways: s.natsSyncsAlways(),
		ReadOnly: s.checkSharedLog,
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
func (s *process) foldCheckpoints() {
	if s.controller == nil || s.tier == nil || s.nats != nil || !s.node.Leads() || s.foreignStore() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownFoldTimeout)
	defer cancel()
	if err := s.controller.FoldAll(ctx); err != nil {
		s.log().Warn("some checkpoints remain only in the checkpoint log, so a copy of the data directory cannot restore them", "error", err)
	}
}

// clusterID returns a function that returns the cluster's ID, which may not exist yet when a process starts.
func (s *process) clusterID() func() string {
	if s.node != nil {
		return func() string { return s.node.View().Settings.ClusterID }
	}
	var mu sync.Mutex
	id := s.about.Cluster
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		if id == "" {
			ctx, cancel := context.WithTimeout(context.Background(), announceLimit)
			defer cancel()
			about, _ := s.client.About(ctx) // without an ID, the access to the log fails and is retried
			id = about.Cluster
		}
		return id
	}
}

// checkCheckpointLog reports why a cluster with a bucket does not take checkpoints on demand.
func (s *process) checkCheckpointLog() rpc.Check {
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
func (s *process) uncachedBlobs() blob.Store {
	if s.tier == nil {
		return s.store
	}
	return tierblob.New(s.store, s.tier.Log())
}
