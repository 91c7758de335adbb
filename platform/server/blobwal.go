package server

import (
	"context"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob/wal"
)

// maxMovesAtShutdown is about how many objects can be moved out of the write-ahead log in a second.
const maxMovesAtShutdown = 500

// acquireBlobWAL enables the write-ahead log of the default store. Another directory can be on a network file system, where
// other machines do not reliably see appended data. Embedded NATS must have started, because the stream journal of
// release 0.4 can contain the end of the log.
func (c *controllerRole) acquireBlobWAL() {
	if c.objects.files == nil || c.options.BlobURL != "" {
		return
	}
	var err error
	if c.blobWAL, err = c.objects.files.AcquireWAL(); err != nil {
		c.log().Warn("every checkpoint is written to a file of its own, which is slower", "error", err)
	}
}

func (c *controllerRole) maintainBlobWAL(ctx context.Context) {
	for failed := false; c.blobWAL != nil && backoff.Sleep(ctx, wal.MaintenanceInterval); {
		err := c.blobWAL.Maintain()
		if err != nil && !failed {
			c.log().Warn("cannot truncate the write-ahead log of the object store; retrying", "error", err)
		}
		failed = err != nil
	}
}

// sweepBlobWAL collects garbage at a shutdown, so that closing the store does not move thousands of obsolete manifests.
func (c *controllerRole) sweepBlobWAL() {
	if c.blobWAL == nil || c.blobWAL.Len() <= maxMovesAtShutdown || !c.raft.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownLimit)
	defer cancel()
	if c.raft.Barrier(ctx) == nil && c.ownership.verifyStore(ctx) == nil {
		c.gc.sweepPipelines(ctx, c.raft.View(), map[string]sweepMark{})
	}
}
