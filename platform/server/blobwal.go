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
func (s *process) acquireBlobWAL() {
	if s.blobFiles == nil || s.options.BlobURL != "" || !s.options.has(RoleController) {
		return
	}
	var err error
	if s.blobWAL, err = s.blobFiles.AcquireWAL(); err != nil {
		s.log().Warn("every checkpoint is written to a file of its own, which is slower", "error", err)
	}
}

func (s *process) maintainBlobWAL(ctx context.Context) {
	for failed := false; s.blobWAL != nil && backoff.Sleep(ctx, wal.MaintenanceInterval); {
		err := s.blobWAL.Maintain()
		if err != nil && !failed {
			s.log().Warn("cannot truncate the write-ahead log of the object store; retrying", "error", err)
		}
		failed = err != nil
	}
}

// sweepBlobWAL collects garbage at a shutdown, so that closing the store does not move thousands of obsolete manifests.
func (s *process) sweepBlobWAL() {
	if s.blobWAL == nil || s.blobWAL.Len() <= maxMovesAtShutdown || s.controller == nil || !s.node.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownLimit)
	defer cancel()
	if s.node.Barrier(ctx) == nil && s.verifyStore(ctx) == nil {
		s.sweepPipelines(ctx, s.node.View(), map[string]sweepMark{})
	}
}
